import { clipText, formatQuantity } from '@colonnade/contracts';
import type { ObservedProblem } from './observe.ts';
import type { News, TrackedProblem } from './track.ts';

const MAX_ENTRIES = 10;
const MAX_ENTRY_CHARS = 1000;

export type MessageInput = News & {
  installation: string;
  /** The reported problems that are neither new nor fixed. */
  open: readonly TrackedProblem[];
  /** The source of the details, which are not stored. */
  observed: readonly ObservedProblem[];
  isFirst: boolean;
};

/** The first line is a summary. Every other line begins with a fixed label, because `mail` may act on a leading ~ or dot. */
export function formatMessage({
  installation,
  appeared,
  fixed,
  open,
  observed,
  isFirst,
}: MessageInput): string {
  const summary = [
    isFirst && 'notifications are on',
    appeared.length > 0 && formatQuantity(appeared.length, 'new problem'),
    fixed.length > 0 && `${formatQuantity(fixed.length, 'problem')} fixed`,
  ];
  const newEntries = appeared
    .flatMap((problem): Pick<ObservedProblem, 'urgency' | 'title' | 'detail'>[] => {
      const matches = observed.filter(({ key }) => key === problem.key);
      return matches.length > 0 ? matches : [{ ...problem, detail: 'The latest check did not see it.' }];
    })
    .sort((a, b) => a.urgency.localeCompare(b.urgency))
    .map(
      ({ urgency, title, detail }) => [urgency === 'now' ? 'Now' : 'Soon', `${title}. ${detail}`] as const,
    );
  const fixedEntries = fixed.map(
    ({ status, title }) => [status === 'due' ? 'Fixed before it could be reported' : 'Fixed', title] as const,
  );
  const sections = [
    `Colonnade at ${installation}: ${summary.filter(Boolean).join(', ')}`,
    isFirst
      ? 'You will get a message like this one when a problem appears, and another when it is fixed.'
      : '',
    formatEntries(newEntries),
    formatEntries(fixedEntries),
    formatEntries(open.map(({ title }) => ['Still open', title])),
  ];
  return `${sections.filter(Boolean).join('\n\n')}\n`;
}

function formatEntries(entries: readonly (readonly [label: string, text: string])[]): string {
  const lines = entries
    .slice(0, MAX_ENTRIES)
    .map(([label, text]) => `${label}: ${clipText(text.replace(/[\s\p{Cc}]+/gu, ' '), MAX_ENTRY_CHARS)}`);
  if (entries.length > MAX_ENTRIES) lines.push(`And ${entries.length - MAX_ENTRIES} more.`);
  return lines.join('\n');
}
