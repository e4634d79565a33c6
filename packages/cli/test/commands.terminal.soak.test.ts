// Runs every step of every command in terminal mode. When run on their own, the imported test files use a pipe.
import './commands-bulk.long.test.ts';
import './commands-history.long.test.ts';
import './commands-hooks.long.test.ts';
import './commands-operate.long.test.ts';
import './commands-policies.long.test.ts';
import './commands-tasks.long.test.ts';
import './commands.terminal.long.test.ts';
