import { clipText, formatQuantity } from '@colonnade/contracts';
import { type DiffLine, formatDiffLine } from '@colonnade/value/changes';
import type { PlanView } from './plan-view.ts';

/** CI uses this marker to find its earlier comment. */
const COMMENT_MARKER = '<!-- colonnade plan -->';

/** GitHub allows 65,536 characters in a comment. Using half of that leaves room for whatever CI adds. */
const MAX_CHARS = 30_000;
/** Reserved for the titles, fences, counts of omitted lines, and digest. */
const FRAME_CHARS = 2000;
const MAX_LINE_CHARS = 2000;
/** Character limits for the diffs of a section that is too long, tried in order until the section fits. */
const DIFF_CHAR_LIMITS = [Number.POSITIVE_INFINITY, 4000, 1000, 0];

/** Puts all user text inside code fences, so that it cannot turn into a link, a mention or HTML. */
export function formatPlanMarkdown({ summary, warning, sections, digest }: PlanView): string {
  let remainingChars = MAX_CHARS - FRAME_CHARS;
  const sectionBlocks = sections.map(({ title, lines, omittedCount }, i) => {
    // Leave room for later sections, so that a long list of changes cannot crowd out the effects.
    const share = i === sections.length - 1 ? remainingChars : Math.floor(remainingChars / 2);
    const { block, count } = buildCodeBlock(shortenToFit(groupRows(lines), share), share);
    remainingChars -= block.length;
    const totalOmitted = omittedCount + lines.filter((line) => typeof line === 'string').length - count;
    return [
      `**${title}**`,
      block,
      ...(totalOmitted > 0 ? [`${totalOmitted} more left out. Run \`colonnade plan\` to see more.`] : []),
    ];
  });
  const confirmation = digest === undefined ? [] : [`Digest: \`${digest}\``];
  const alert = warning === undefined ? [] : [`> **${warning}**`];
  return [COMMENT_MARKER, '### Plan', ...alert, summary, ...sectionBlocks.flat(), ...confirmation].join(
    '\n\n',
  );
}

/** Groups each row with the lines of its diff. Their signs stay in the first column, where a code block colors them. */
function groupRows(lines: readonly (string | DiffLine)[]): string[][] {
  const rows: string[][] = [];
  for (const line of lines) {
    if (typeof line === 'string') rows.push([clipLine(line)]);
    else rows.at(-1)?.push(clipLine(formatDiffLine(line)));
  }
  return rows;
}

function clipLine(line: string): string {
  if (line.length <= MAX_LINE_CHARS) return line;
  return `${clipText(line, MAX_LINE_CHARS)} (${line.length - MAX_LINE_CHARS + 1} more characters)`;
}

/** Shortens the diffs, so that one long value cannot hide the rows after it. */
function shortenToFit(rows: readonly string[][], maxChars: number): string[] {
  let texts: string[] = [];
  for (const chars of DIFF_CHAR_LIMITS) {
    texts = rows.map((row) => shortenRow(row, chars));
    if (texts.reduce((sum, text) => sum + text.length + 1, 0) < maxChars - 100) break;
  }
  return texts;
}

function shortenRow([row, ...diff]: readonly string[], maxChars: number): string {
  let remainingChars = maxChars;
  const keptLines = diff.filter((line) => {
    remainingChars -= line.length + 1;
    return remainingChars >= 0;
  });
  const omittedCount = diff.length - keptLines.length;
  return [
    row,
    ...keptLines,
    ...(omittedCount > 0 ? [`  … ${formatQuantity(omittedCount, 'line')} left out`] : []),
  ].join('\n');
}

/** Wraps as many rows as will fit in a code block. The fence is longer than any run of backticks in them. */
function buildCodeBlock(rows: readonly string[], maxChars: number): { block: string; count: number } {
  let fenceLength = 3;
  let chars = 0;
  let count = 0;
  for (const row of rows) {
    const neededFenceLength = Math.max(
      fenceLength,
      ...(row.match(/`+/gu) ?? []).map((run) => run.length + 1),
    );
    if (chars + row.length + 1 + 2 * neededFenceLength > maxChars) break;
    fenceLength = neededFenceLength;
    chars += row.length + 1;
    count += 1;
  }
  const backticks = '`'.repeat(fenceLength);
  return { block: [`${backticks}diff`, ...rows.slice(0, count), backticks].join('\n'), count };
}
