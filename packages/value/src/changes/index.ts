// Turns changes into text for people. The terminal, Markdown and the console only style it. Also runs in the browser.

export { type DiffLine, formatDiffLine } from './lines.ts';
export { withProtectedMinions } from './protections.ts';
export { getVersionVerb, isRotation } from './verbs.ts';
export {
  buildChangeView,
  type ChangeSides,
  type ChangeView,
  effectSideToOutline,
  formatInlineChange,
} from './view.ts';
export { escapeName } from './visible.ts';
export { describeAffectedMinions, describeCoverage, MAX_NAMED_MINIONS } from './who.ts';
