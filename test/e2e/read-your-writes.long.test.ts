// All writes; the everyday file makes a tenth of them.
import './read-your-writes.test.ts';
