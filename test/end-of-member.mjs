// A group imports this module after each of its test files. Each import has its own query, so that it runs again.
import { endMember } from './isolation.mjs'

endMember()
