// Turns changes into text for people. The terminal, Markdown and the console only style it. Also runs in the browser.

export {
  describeAffectedMinions,
  describeMinionsByCollection,
  MAX_NAMED_MINIONS,
} from './affected-minions.ts';
export { type DiffLine, formatDiffLine } from './diff-lines.ts';
export { escapeName } from './escape.ts';
export { restateAsCoverageChange } from './protections.ts';
export { getVersionVerb, isGeneratedValueRotation } from './verbs.ts';
export {
  type BeforeAfterOutlines,
  buildValueChangeDisplay,
  effectValueToOutline,
  formatInlineChange,
  type ValueChangeDisplay,
} from './view.ts';
