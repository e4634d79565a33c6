// Runs the everyday commands in terminal mode, with a real terminal for steps that need typed input. When run on their
// own, the imported test files use a pipe.
import './commands-bulk.test.ts';
import './commands-estate.test.ts';
import './commands-history.long.test.ts';
import './commands-pillar.test.ts';
import './commands-tasks.test.ts';
