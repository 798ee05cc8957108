/** The bundle's entry points. Each loads its modules on first use, as when running from `dist`. */
exports.start = (argv) => require('./dist/start.js').start(argv)
exports.commandTable = () => require('./dist/command-table.js')
exports.serviceTable = () => require('./dist/service-table.js')
exports.help = () => require('./dist/help/jwp-help.js')
