/** The field `serve` of a master. `live` is left out everywhere, so that earlier programs see nothing new. */
export function serveField(serve: 'live' | 'generation' | undefined): { serve?: 'generation' } {
  return serve === 'generation' ? { serve } : {};
}
