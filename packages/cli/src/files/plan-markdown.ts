import type { PlanView } from './plan-view.ts';

/** CI finds its earlier comment by this. */
const MARK = '<!-- colonnade plan -->';

/** GitHub takes 65,536 characters in a comment. Half of that leaves room for what CI adds. */
const MOST_CHARS = 30_000;
/** For the titles, the fences, the counts of what is left out, and the digest. */
const FRAME_CHARS = 2000;

/** All text of users stands in code fences, so it cannot become a link, a mention or HTML. */
export function planMarkdown({ summary, sections, digest }: PlanView): string {
  let room = MOST_CHARS - FRAME_CHARS;
  const parts = sections.map(({ title, lines, more }, i) => {
    // Each later section keeps some room, so that many changes cannot push the effects out.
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

/** As many of the first lines as fit, in a fence that is longer than any run of backticks in them. */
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
