/** Series that a busy machine can bring about, through a timeout or a retry. */
const LOAD_DEPENDENT_SERIES = [
  /^\w*_(?:errors|faults|failures|failing|retries|dropped|refused|slow)[_{]/u,
  /\b(?:code|outcome|reason|duplicate)="(?!(?:ok|taken|updated|run|stored|false)")/u,
  /\bstatus="(?:499|5\d\d)"/u,
  /\broute="\/readyz"/u,
  // A write needs no separate check of its secret, so these appear only once background work has asked for one.
  /^colonnade_kms_\w+\{.*\bendpoint="(?:kms-check-api|check)"/u,
];

/**
 * Lists the type of each metric in Prometheus's text format, and Colonnade's own series without their values.
 * @param onlyStable leaves out the series that another run may lack. A counter that is still zero was created at startup.
 */
export function listMetricSeries(text: string, onlyStable: boolean): string[] {
  const isStable = (line: string) =>
    /_total\{.* 0$/u.test(line) || !LOAD_DEPENDENT_SERIES.some((pattern) => pattern.test(line));
  const series = (text.match(/^colonnade_.*/gmu) ?? [])
    .filter((line) => !onlyStable || isStable(line))
    .map((line) => `${/^\w+/u.exec(line)}{${(line.match(/\w+="(?:[^"\\]|\\.)*"/gu) ?? []).sort()}}`);
  return [...(text.match(/^# TYPE .*/gmu) ?? []), ...series];
}
