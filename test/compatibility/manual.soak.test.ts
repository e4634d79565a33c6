// The examples in the last release's manual and in its --help.
import { testReleasedFiles } from './released-tests.ts';

testReleasedFiles(['test/e2e/docs-examples.long.test.ts', 'test/examples/stack.long.test.ts'], 149);
