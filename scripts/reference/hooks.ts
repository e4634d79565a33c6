import { HOOK_EVENT_NOTES } from '../../services/hook-runner/src/run/describe-event.ts';
import { HOOK_EVENT_NAMES, HOOK_EVENTS } from '../../services/hook-runner/src/run/hook-events.ts';
import { inlineCode, renderPage, renderTable } from './markdown.ts';

const formatList = (names: readonly string[]): string =>
  new Intl.ListFormat('en-US').format(names.map(inlineCode));

export function renderHooksPage(): string {
  const events = HOOK_EVENT_NAMES.map((name) => {
    const { when, timeouts } = HOOK_EVENTS[name];
    const example = `../../services/hook-runner/hooks.d/${name}/10-example.disabled`;
    return [
      `[${inlineCode(name)}](${example})`,
      when,
      `${timeouts.warnMs / 1000}, ${timeouts.killMs / 1000}`,
    ];
  });
  const notes = Map.groupBy(HOOK_EVENT_NAMES, (name) => HOOK_EVENT_NOTES[name]);
  return renderPage(
    'Hook events',
    'Each event has its own folder in `HOOKS_DIR`, with a README and a disabled example. See [Hooks](../automation/hooks.md) for the behavior that all events share.',
    'Unless a hook sets its own timeouts, a warning is logged after the first number of seconds, and the hook is killed after the second.',
    renderTable(['event', 'its hooks run', 'timeouts'], events),
    ...[...notes].flatMap(([paragraphs, names]) =>
      paragraphs ? `**${formatList(names)}:** ${paragraphs.join(' ')}` : [],
    ),
    '## Variables',
    renderTable(['events', 'variable', 'meaning'], listVariableRows()),
  );
}

/** Variables that go to the same events stand together, and only the first names those events. */
function listVariableRows(): string[][] {
  const uses = HOOK_EVENT_NAMES.flatMap((event) =>
    Object.entries(HOOK_EVENTS[event].parameters).map(([variable, meaning]) => ({
      event,
      variable,
      meaning,
    })),
  );
  const variables = Map.groupBy(uses, ({ variable, meaning }) => `${variable} ${meaning}`).values();
  const groups = Map.groupBy(variables, (sameUses) => formatList(sameUses.map(({ event }) => event)));
  return [...groups].flatMap(([events, group]) =>
    group.map(([use], index) => [
      index === 0 ? events : '',
      inlineCode(use?.variable ?? ''),
      use?.meaning ?? '',
    ]),
  );
}
