// Runs the everyday commands in terminal mode, with a real terminal for steps that need typed input. When run on their
// own, the imported test files use a pipe.
import './commands-estate.long.test.ts';
import './commands-pillar.long.test.ts';
import './commands-secret.long.test.ts';
