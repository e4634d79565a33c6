// Runs the remaining commands on a terminal. On their own, the imported files use a pipe.
import './commands-hooks.long.test.ts';
import './commands-operate.long.test.ts';
import './commands-policies.long.test.ts';
