// Turns changes into text for people. The terminal, Markdown and the console only style it. Also runs in the browser.

export { describeAffectedMinions, describeCoverage, MAX_NAMED_MINIONS } from './affected-minions.ts';
export { type DiffLine, formatDiffLine } from './diff-lines.ts';
export { escapeName } from './escape.ts';
export { withProtectedMinions } from './protections.ts';
export { getVersionVerb, isRotation } from './verbs.ts';
export {
  buildChangeView,
  type ChangeSides,
  type ChangeView,
  effectSideToOutline,
  formatInlineChange,
} from './view.ts';
