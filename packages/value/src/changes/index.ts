// Turns changes into text for people. The terminal, Markdown and the console only style it. Also runs in the browser.

export { detailText, type Line } from './lines.ts';
export { withProtectedMinions } from './protections.ts';
export { isRotation, verbOfVersion } from './verbs.ts';
export { type ChangeView, inlineText, outlineOfEffect, type Sides, viewChange } from './view.ts';
export { visibleName } from './visible.ts';
export { describeCoverage, describeWho, FEW_MINIONS } from './who.ts';
