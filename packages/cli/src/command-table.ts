/**
 * The table of all commands. A command's module holds only flags and help text, and imports its implementation lazily
 * to keep start-up fast.
 */
import type { Command } from '@oclif/core/command'
import AccessCommand from './commands/access.js'
import BackupCommand from './commands/backup.js'
import ChaosCommand from './commands/chaos.js'
import ClientCommand from './commands/client.js'
import ClientsCommand from './commands/clients.js'
import ClockCommand from './commands/clock.js'
import CompletionCommand from './commands/completion.js'
import ConfigCommand from './commands/config.js'
import ContextCommand from './commands/context.js'
import DashboardCommand from './commands/dashboard.js'
import DemoCommand from './commands/demo.js'
import DoctorCommand from './commands/doctor.js'
import DrainCommand from './commands/drain.js'
import EtcdCommand from './commands/etcd.js'
import InitCommand from './commands/init.js'
import LevelCommand from './commands/level.js'
import EventsCommand from './commands/events.js'
import GetCommand from './commands/get.js'
import GroupsCommand from './commands/groups.js'
import HistoryCommand from './commands/history.js'
import LogCommand from './commands/log.js'
import PromoteCommand from './commands/promote.js'
import PubCommand from './commands/pub.js'
import PurgeCommand from './commands/purge.js'
import RestoreCommand from './commands/restore.js'
import RetentionCommand from './commands/retention.js'
import ServerCommand from './commands/server.js'
import SessionsCommand from './commands/sessions.js'
import SimCommand from './commands/sim.js'
import SubCommand from './commands/sub.js'
import TopCommand from './commands/top.js'
import TopicsCommand from './commands/topics.js'
import TraceCommand from './commands/trace.js'
import TreeCommand from './commands/tree.js'
import UpCommand from './commands/up.js'
import UsageCommand from './commands/usage.js'
import UsersCommand from './commands/users.js'

type Commands = Readonly<Record<string, Command.Class>>

/** The sections of `jwp --help`, in order. */
export const commandGroups: Readonly<Record<string, Commands>> = {
  'RUN A CLUSTER': {
    up: UpCommand,

    server: ServerCommand,
    clock: ClockCommand,
    init: InitCommand,
    etcd: EtcdCommand,
    config: ConfigCommand,
  },
  'PUBLISH AND SUBSCRIBE': {
    client: ClientCommand,
    sub: SubCommand,
    pub: PubCommand,
    get: GetCommand,
    history: HistoryCommand,
  },
  MONITOR: {
    tree: TreeCommand,
    dashboard: DashboardCommand,
    doctor: DoctorCommand,
    clients: ClientsCommand,
    topics: TopicsCommand,
    events: EventsCommand,
    top: TopCommand,
    trace: TraceCommand,
    log: LogCommand,
  },
  ADMINISTER: {
    users: UsersCommand,
    access: AccessCommand,
    retention: RetentionCommand,
    purge: PurgeCommand,
    groups: GroupsCommand,
    sessions: SessionsCommand,
    usage: UsageCommand,
    drain: DrainCommand,
    promote: PromoteCommand,
    level: LevelCommand,
    backup: BackupCommand,
    restore: RestoreCommand,
  },
  TEST: { demo: DemoCommand, chaos: ChaosCommand, sim: SimCommand },
  SHELL: { context: ContextCommand, completion: CompletionCommand },
}

export const COMMANDS: Commands = Object.fromEntries(
  Object.values(commandGroups).flatMap((group) => Object.entries(group)),
)
