// The other commands on a terminal. By themselves, these files run them in a pipe.
import './commands-hooks.long.test.ts';
import './commands-operate.long.test.ts';
import './commands-policies.long.test.ts';
