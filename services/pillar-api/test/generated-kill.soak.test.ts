// Runs the long test with 10,000 minions.
import './generated-kill.long.test.ts';
