/** The version of the contract between compiled modules and the runtime (compile/writes/barrier-contract.ts). */

/** Each compiled class carries this number. Raise it when code from an earlier compiler would no longer run rightly. */
export const contractVersion: number = 1;
