// The same move, from Salt 3006.
import './move.long.test.ts';
