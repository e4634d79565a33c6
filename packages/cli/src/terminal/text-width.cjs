// This file is CommonJS because only `require` can load a module both lazily and synchronously. Loading the library
// takes a sixth of a short command's run time, and most tables are ASCII and don't need it.

/** Returns a string's width in terminal columns. @param {string} text @returns {number} */
exports.textWidth = (text) => (/^[ -~]*$/u.test(text) ? text.length : require('string-width').default(text));
