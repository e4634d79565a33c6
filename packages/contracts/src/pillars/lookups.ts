import { getLookupName, type Lookup } from './lookup-names.ts';
import type { PillarRecord } from './records.ts';
import { readOutline } from './stored-outline.ts';

/** On the audit record of a lookup: the name that the tree asked for. */
export const LOOKUP_ANNOTATION = 'colonnade/secret';
/** The environment of the file that asked for it. */
const SALTENV_ANNOTATION = 'colonnade/saltenv';
/** The other secrets in the reply, one on each line: its pid, its environment and its name, separated by tabs. */
export const SENT_AHEAD_ANNOTATION = 'colonnade/sent-ahead';

/** A lookup and the pillar that answered it. `env` is that of the file, even if the pillar holds the shared value. */
export type SentSecret = Lookup & { pid?: string | undefined };

export function buildLookupAnnotations(
  { name, env }: Lookup,
  sentAhead: readonly SentSecret[] = [],
): Record<string, string> {
  const lines = sentAhead.map((secret) => [secret.pid, secret.env, secret.name].join('\t'));
  return {
    [LOOKUP_ANNOTATION]: name,
    ...(env !== undefined && { [SALTENV_ANNOTATION]: env }),
    ...(lines.length > 0 && { [SENT_AHEAD_ANNOTATION]: lines.join('\n') }),
  };
}

/** Lists the secrets that an audit record names, beginning with the one that was asked for. */
export function listSentSecrets(record: {
  objectRef?: { uid?: string | undefined } | undefined;
  annotations?: Readonly<Record<string, string>> | undefined;
}): SentSecret[] {
  const { objectRef, annotations = {} } = record;
  const name = annotations[LOOKUP_ANNOTATION];
  if (name === undefined) return [];
  const sentAhead = (annotations[SENT_AHEAD_ANNOTATION]?.split('\n') ?? []).map((line) => {
    const [pid, env, otherName = ''] = line.split('\t');
    return { name: otherName, env: env || undefined, pid };
  });
  return [{ name, env: annotations[SALTENV_ANNOTATION], pid: objectRef?.uid }, ...sentAhead];
}

/** Whether a pillar tree can look this pillar up. A visible pillar is an ordinary one, whatever its name. */
export function isLookupSecret(pillar: Pick<PillarRecord, 'name' | 'value' | 'isSecret'>): boolean {
  const { name, value, isSecret } = pillar;
  return isSecret && getLookupName(name) !== undefined && readOutline(value)?.hidden === true;
}
