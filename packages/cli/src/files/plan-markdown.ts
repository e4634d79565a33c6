import type { PlanView } from './plan-view.ts';

/** CI uses this marker to find its earlier comment. */
const MARK = '<!-- colonnade plan -->';

/** GitHub allows 65,536 characters in a comment. Using half of that leaves room for whatever CI adds. */
const MOST_CHARS = 30_000;
/** Reserved for the titles, fences, counts of omitted lines, and digest. */
const FRAME_CHARS = 2000;

/** Puts all user text inside code fences, so that it cannot turn into a link, a mention or HTML. */
export function planMarkdown({ summary, sections, digest }: PlanView): string {
  let room = MOST_CHARS - FRAME_CHARS;
  const parts = sections.map(({ title, lines, more }, i) => {
    // Leave room for later sections, so that a long list of changes cannot crowd out the effects.
    const { block, count } = fenced(lines, i === sections.length - 1 ? room : Math.floor(room / 2));
    room -= block.length;
    const leftOut = more + lines.length - count;
    return [
      `**${title}**`,
      block,
      ...(leftOut > 0 ? [`${leftOut} more left out. Run \`colonnade plan\` to see more.`] : []),
    ];
  });
  const confirmation = digest === undefined ? [] : [`Digest: \`${digest}\``];
  return [MARK, '### Plan', summary, ...parts.flat(), ...confirmation].join('\n\n');
}

/** Wraps as many lines as will fit in a code block. The fence is longer than any run of backticks in the lines. */
function fenced(lines: readonly string[], room: number): { block: string; count: number } {
  let fence = 3;
  let chars = 0;
  let count = 0;
  for (const line of lines) {
    const needed = Math.max(fence, ...(line.match(/`+/gu) ?? []).map((run) => run.length + 1));
    if (chars + line.length + 1 + 2 * needed > room) break;
    fence = needed;
    chars += line.length + 1;
    count += 1;
  }
  const ticks = '`'.repeat(fence);
  return { block: [`${ticks}diff`, ...lines.slice(0, count), ticks].join('\n'), count };
}
