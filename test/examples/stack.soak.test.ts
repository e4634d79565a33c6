// Runs every example of each command. Later examples build on the first ones, so those run here again.
import './stack.long.test.ts';
