import { describeHookEvent } from '../../services/hook-runner/src/run/describe-event.ts';
import { HOOK_EVENT_NAMES } from '../../services/hook-runner/src/run/hook-events.ts';
import { renderPage } from './markdown.ts';

export function renderHooksPage(): string {
  return renderPage(
    'Hook events',
    'Each event has its own folder in `HOOKS_DIR`. See [Hooks](../automation/hooks.md) for the behavior that all events share.',
    ...HOOK_EVENT_NAMES.flatMap((name) => [
      `## ${name}`,
      describeHookEvent(name),
      `[Example](../../services/hook-runner/hooks.d/${name}/10-example.disabled)`,
    ]),
  );
}
