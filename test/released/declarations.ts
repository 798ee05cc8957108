/** What the packages' type declarations offer, as the TypeScript compiler sees them. */
import { fileURLToPath } from 'node:url'
import ts from 'typescript'

export const fileOf = (entryPoint: string): string =>
  fileURLToPath(import.meta.resolve(entryPoint)).replace(/\.js$/, '.d.ts')

export const compilerOptions: ts.CompilerOptions = {
  module: ts.ModuleKind.NodeNext,
  target: ts.ScriptTarget.ES2023,
  types: ['node'],
  strict: true,
}

export class Declarations {
  readonly #program: ts.Program
  readonly #checker: ts.TypeChecker

  constructor(entryPoints: readonly string[]) {
    this.#program = ts.createProgram(entryPoints.map(fileOf), compilerOptions)
    this.#checker = this.#program.getTypeChecker()
  }

  names(entryPoint: string): string[] {
    return [...this.#exports(entryPoint).keys()]
  }

  /** `Type.member`, for every exported type. */
  members(entryPoint: string): string[] {
    return [...this.#exports(entryPoint)].flatMap(([name, type]) =>
      type.getProperties().map((member) => `${name}.${member.name}`),
    )
  }

  /** `tag.member`, for every variant of a discriminated union. */
  variants(entryPoint: string, name: string, discriminant: string): string[] {
    return alternatives(this.#exports(entryPoint).get(name)!).flatMap((variant) =>
      alternatives(this.#checker.getTypeOfSymbol(variant.getProperty(discriminant)!)).flatMap((tag) =>
        variant.getProperties().map((member) => `${(tag as ts.StringLiteralType).value}.${member.name}`),
      ),
    )
  }

  #exports(entryPoint: string): Map<string, ts.Type> {
    const checker = this.#checker
    const module = checker.getSymbolAtLocation(this.#program.getSourceFile(fileOf(entryPoint))!)!
    return new Map(
      checker
        .getExportsOfModule(module)
        .map((symbol) => [symbol.name, checker.getDeclaredTypeOfSymbol(symbol)]),
    )
  }
}

const alternatives = (type: ts.Type): readonly ts.Type[] => (type.isUnion() ? type.types : [type])
