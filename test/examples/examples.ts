// The examples in the CLI help, grouped by what they need.

import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { loadCommands } from '../../packages/cli/src/index.ts';

const COMMANDS = await loadCommands();

function classifyExample(example: string) {
  if (/^(?:colonnade )?(?:deploy|doctor|backup)\b/u.test(example)) return 'onHosts';
  // The tests in test/newcomer run these examples.
  if (example.startsWith('start ')) return 'inPackage';
  // `health --forget` is refused while tls-rotator runs.
  return /^(?:colonnade )?tls |(?<!--forget )tls-rotator/u.test(example) ? 'withKubernetes' : 'onOneStack';
}

/**
 * A command that sends a single request needs no other test, so the long run uses its first example.
 * packages/cli/test/command-table.test.ts lists the tests for the other commands. The soak run uses all examples.
 */
const selectedExamples = COMMANDS.flatMap(({ examples, calls }) =>
  examples
    .map(([line]) => line)
    .filter(
      (line, index) =>
        isSoakTest || (index === 0 && typeof calls === 'string') || classifyExample(line) === 'onHosts',
    ),
);

export const {
  onHosts: hostExamples = [],
  withKubernetes: kubernetesExamples = [],
  onOneStack: singleStackExamples = [],
} = Object.groupBy(selectedExamples, classifyExample);
