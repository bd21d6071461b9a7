/**
 * The three steps of the workflow that bench/peers runs in every system. A step does no work: it appends its name to the result of the
 * step before it. So the answer shows that each step's result has reached the next step of the same workflow.
 */
let stepsRun = 0;

function stepThatAppends(word: string): (trail: string) => Promise<string> {
  return async (trail) => {
    stepsRun++;
    return `${trail} ${word}`;
  };
}

export const steps = {
  reserve: stepThatAppends("reserved"),
  charge: stepThatAppends("charged"),
  ship: stepThatAppends("shipped"),
};

/** The JSON that a workflow must answer, with `{key}` for the workflow's ID. */
export const expectedAnswer = '"{key} reserved charged shipped"';

/** How many steps this process has run, including those that ran a second time. */
export function countSteps(): number {
  return stepsRun;
}
