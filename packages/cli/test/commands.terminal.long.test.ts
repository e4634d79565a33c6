// The everyday commands on a terminal, a real one where a person types. By themselves, these files run them in a pipe.
import './commands-bulk.test.ts';
import './commands-estate.test.ts';
import './commands-history.test.ts';
import './commands-pillar.test.ts';
import './commands-tasks.test.ts';
