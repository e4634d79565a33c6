import type { IconName } from '../components/icon.tsx';

export type SearchHit = { icon: IconName; kind: string; name: string; note: string; link: string };
/** A source returns more than `limit` hits if it has more. */
export type SearchQuery = { text: string; limit: number; signal: AbortSignal };
