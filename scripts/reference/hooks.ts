import { describeEvent } from '../../services/hook-runner/src/run/describe-event.ts';
import { HOOK_EVENT_NAMES } from '../../services/hook-runner/src/run/hook-events.ts';
import { page } from './markdown.ts';

export function hooksPage(): string {
  return page(
    'Events of hooks',
    'Each event has a folder in `HOOKS_DIR`. [Hooks](../optional/hooks.md) has the rules for all of them.',
    ...HOOK_EVENT_NAMES.flatMap((name) => [
      `## ${name}`,
      describeEvent(name),
      `[Example](../../services/hook-runner/hooks.d/${name}/10-example.disabled)`,
    ]),
  );
}
