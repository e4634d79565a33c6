export { runCli as run } from '../../../packages/cli/src/run.ts';
