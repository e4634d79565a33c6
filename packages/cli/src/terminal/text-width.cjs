// CommonJS, because only `require` loads a module late and at once. Loading this library takes a sixth of a short
// command's time, and most tables are ASCII.

/** The columns that a text takes in a terminal. @param {string} text @returns {number} */
exports.textWidth = (text) => (/^[ -~]*$/u.test(text) ? text.length : require('string-width').default(text));
