// Runs the everyday commands on a terminal, using a real one for steps that need typed input. On their own, the
// imported files use a pipe.
import './commands-bulk.test.ts';
import './commands-estate.test.ts';
import './commands-history.test.ts';
import './commands-pillar.test.ts';
import './commands-tasks.test.ts';
