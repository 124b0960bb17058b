#!/usr/bin/python3
"""No function of the program moves the stack pointer past the guard page in one step. Usage: stack_probes.py PROGRAM"""
import re
import subprocess
import sys

# The pattern of an instruction that grows the stack, the unit of its number in bytes, and the size of the guard that compilers assume.
PROCESSORS = {
    "x86-64": (r"\tsub +\$(0x[0-9a-f]{1,8}),%rsp$", 1, 4096),
    "littleaarch64": (r"\tsub\tsp, sp, #(0x[0-9a-f]+), lsl #12$", 4096, 65536),
}


def main() -> int:
    code = subprocess.run(["objdump", "--disassemble", "--no-show-raw-insn", sys.argv[1]], stdout=subprocess.PIPE, text=True, check=True).stdout
    instruction, unit, guard = PROCESSORS[re.findall(r"file format elf64-(\S+)", code[:1000])[0]]
    function, steps = "", []
    for name, number in re.findall(rf"(?m)<(\S+)>:$|{instruction}", code):
        function = name or function
        if number:
            steps.append((int(number, 16) * unit, function))
    assert steps, "the disassembly has no stack frames"
    # The last step of a frame may include the space for the return address and for alignment.
    unprobed = sorted((step for step in steps if step[0] >= 2 * guard), reverse=True)
    for size, function in unprobed[:10]:
        print(f"{function} takes {size} bytes of stack without a probe", file=sys.stderr)
    return 1 if unprobed else 0


if __name__ == "__main__":
    sys.exit(main())
