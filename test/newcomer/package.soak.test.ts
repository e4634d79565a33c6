// Adds the installation from git+file.
import './package.long.test.ts';
