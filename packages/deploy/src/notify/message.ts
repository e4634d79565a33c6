import { clipText, describeSaltAnswer, formatQuantity, type SaltAnswer } from '@colonnade/contracts';
import type { ObservedProblem } from './observe.ts';
import type { News, TrackedProblem } from './track.ts';

/** Discord accepts 2,000, and the operator's command may add a mention. */
const MAX_MESSAGE_CHARS = 1900;
/** Room for the summary and for the lines that count what is left out. */
const RESERVED_CHARS = 250;
const MAX_ENTRY_CHARS = 1000;
const MAX_CAUSE_CHARS = 300;
const MAX_ACTION_CHARS = 450;
const MAX_NAME_CHARS = 200;
/** Mail allows 998 bytes in a line, and a UTF-16 code unit takes at most three. */
const MAX_LINE_BYTES = 990;
const LINE_PATTERN = /.{1,240}(?: |$)|.{1,240}/gu;
/** If more problems of one kind than this are left over, they are counted, so that they don't take many messages. */
const MAX_POSTPONED_ALIKE = 10;
const INTRODUCTION =
  'You will get a message like this one when a problem appears, and another when it is fixed.';

export type MessageInput = News & {
  installation: string;
  salt: SaltAnswer;
  /** The reported problems that this message has no news about. */
  open: readonly TrackedProblem[];
  /** The source of the details, which are not stored. */
  observed: readonly ObservedProblem[];
  isFirst: boolean;
};

type Entry = { section: keyof News; problem: TrackedProblem; text: string };

/**
 * Every line begins with a fixed label or an indent, because `mail` may act on a leading ~ or dot.
 * @returns the text, and the news that it covers. The rest must go into a later message.
 */
export function composeMessage(input: MessageInput): { text: string; news: News } {
  const { salt, open, isFirst } = input;
  const headline = formatLine(
    describeSaltAnswer({
      ...salt,
      ...(salt.cause && { cause: clipText(salt.cause, MAX_CAUSE_CHARS) }),
      ...(salt.action && { action: clipText(salt.action, MAX_ACTION_CHARS) }),
    }),
  );
  const origin = `Colonnade at ${clipText(input.installation, MAX_NAME_CHARS)}`;
  const introduction = isFirst ? INTRODUCTION : '';
  let room = MAX_MESSAGE_CHARS - RESERVED_CHARS - headline.length - origin.length - introduction.length;
  const takeRoom = (text: string): boolean => {
    if (text.length >= room) return false;
    room -= text.length + 1;
    return true;
  };

  const entries = listEntries(input, Math.min(MAX_ENTRY_CHARS, room - 1));
  const shown = entries.filter(({ text }) => takeRoom(text));
  const counted = Array.from(Map.groupBy(entries, getKind).values()).flatMap((alike) => {
    const leftOver = alike.filter((entry) => !shown.includes(entry));
    return leftOver.length > MAX_POSTPONED_ALIKE && leftOver.length < alike.length ? leftOver : [];
  });
  const postponedCount = entries.length - shown.length - counted.length;
  const openLines = open.map(({ title }) => formatLine(`Still open: ${title}`)).filter(takeRoom);
  if (openLines.length < open.length) openLines.push(`Still open: ${open.length - openLines.length} more.`);

  const listCovered = (name: keyof News) =>
    [...shown, ...counted].filter(({ section }) => section === name).map(({ problem }) => problem);
  const news = {
    appeared: listCovered('appeared'),
    lasting: listCovered('lasting'),
    fixed: listCovered('fixed'),
  };
  const formatSection = (name: keyof News) =>
    shown
      .filter(({ section }) => section === name)
      .map(({ text }) => text)
      .join('\n');
  const sections = [
    headline,
    `${origin}: ${summarize(news, isFirst)}`,
    introduction,
    formatSection('appeared'),
    formatSection('lasting'),
    formatSection('fixed'),
    counted.length > 0 && `And ${counted.length} more like these.`,
    postponedCount > 0 && `Another message will follow with ${postponedCount} more.`,
    openLines.join('\n'),
  ];
  return { text: `${sections.filter(Boolean).join('\n\n')}\n`, news };
}

const getKind = ({ section, problem }: Entry): string => `${section} ${problem.urgency} ${problem.check}`;

function summarize({ appeared, lasting, fixed }: News, isFirst: boolean): string {
  const parts = [
    isFirst && 'notifications are on',
    appeared.length > 0 && formatQuantity(appeared.length, 'new problem'),
    lasting.length > 0 && `${formatQuantity(lasting.length, 'problem')} still urgent`,
    fixed.length > 0 && `${formatQuantity(fixed.length, 'problem')} fixed`,
  ];
  return parts.filter(Boolean).join(', ') || 'this has changed since the last message';
}

/** Lists the news with the most important first. No text is longer than `maxChars`. */
function listEntries({ appeared, lasting, fixed, observed }: MessageInput, maxChars: number): Entry[] {
  const describe = (problem: TrackedProblem, label?: string) => {
    const matches = observed.filter(({ key }) => key === problem.key);
    return (matches.length > 0 ? matches : [{ ...problem, detail: 'The latest check did not see it.' }]).map(
      ({ urgency, title, detail }) => `${label ?? (urgency === 'now' ? 'Now' : 'Soon')}: ${title}. ${detail}`,
    );
  };
  const toEntry = (section: keyof News, problem: TrackedProblem, lines: readonly string[]): Entry => ({
    section,
    problem,
    text: clipText(lines.map(formatLine).join('\n'), maxChars),
  });
  return [
    ...appeared
      .toSorted((a, b) => a.urgency.localeCompare(b.urgency))
      .map((problem) => toEntry('appeared', problem, describe(problem))),
    ...lasting.map((problem) => toEntry('lasting', problem, describe(problem, 'Still urgent'))),
    ...fixed.map((problem) =>
      toEntry('fixed', problem, [
        `${problem.status === 'due' ? 'Fixed before it could be reported' : 'Fixed'}: ${problem.title}`,
      ]),
    ),
  ];
}

/** Puts the text on one line, unless that would be too long for mail. */
function formatLine(text: string): string {
  const line = text.replace(/[\s\p{Cc}]+/gu, ' ').toWellFormed();
  if (Buffer.byteLength(line) <= MAX_LINE_BYTES) return line;
  return Array.from(line.matchAll(LINE_PATTERN), ([part]) => part.trimEnd()).join('\n  ');
}
