/** Checks what a factory or the constructor of a kind has returned, before it becomes a service of the node. */
import { compileRemedy } from "../../base/compile-remedy.ts";
import { MaceKenError } from "../../base/error.ts";
import { classOf } from "../../heap/classes/class-registry.ts";
import type { AppDefinition } from "../../service/app.ts";
import { classOfService } from "../../service/service-class.ts";
import { notAService, Service } from "../../service/service.ts";
import { checkExclusive } from "../../turn/running/exclusive.ts";
import { validateEntries } from "../../service/message-table.ts";

/** `nameOf` names the service in an error. Errors: MK_SERVICE_INVALID, MK_NOT_COMPILED. */
export function validateService(nameOf: () => string, service: unknown, app: AppDefinition): asserts service is object {
  if (typeof service !== "object" || service === null)
    throw new MaceKenError("MK_SERVICE_INVALID", `the factory of ${nameOf()} did not return a service`);
  if (!((service as object) instanceof Service)) throw notAService(nameOf(), service);
  const type = classOfService(service);
  if (classOf(type) === undefined)
    throw new MaceKenError("MK_NOT_COMPILED", `the class ${type.name} of ${nameOf()} was not compiled by MaceKen`, {
      remedy: compileRemedy(),
    });
  validateEntries(type);
  checkExclusive(type, app.failure);
}

/** A start refuses only the classes that have keys. For any other invalid kind, each message would fail that has to make one. */
export function invalidKinds(app: AppDefinition): { readonly message: string; readonly remedy: string }[] {
  return [...app.kinds.all.values()].flatMap(({ path, type }) => {
    try {
      validateService(() => path, Object.create(type.prototype), app);
      return [];
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      return [{ message: `no key of ${path} can be made: ${error.message}`, remedy: error.remedy }];
    }
  });
}
