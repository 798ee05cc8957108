/**
 * What is in the bundle, and who may ask for it: everything is loaded when it is first asked for, as it is from `dist`.
 */
exports.start = (argv) => require('./dist/start.js').start(argv)
exports.commandTable = () => require('./dist/command-table.js')
exports.serviceTable = () => require('./dist/service-table.js')
exports.help = () => require('./dist/help/jwp-help.js')
