// Many generated trees, with a fresh seed.
import './move-trees.long.test.ts';
