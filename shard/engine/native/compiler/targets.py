"""Has LLVM optimize IR and compile it to object code."""

from llvmlite import binding as llvm

_OPTIMIZATION_LEVEL = 2


def emit_object(ir: str, triple: str | None) -> bytes:
    """Return object code for a generic processor of the target `triple`, or of this machine."""
    # A context of its own makes the result independent of earlier compilations.
    with target_machine(triple) as machine, llvm.create_context() as context, llvm.parse_assembly(ir, context) as module:
        optimize(module, machine)
        return machine.emit_object(module)


def target_machine(triple: str | None) -> llvm.TargetMachine:
    """Return a code generator whose output MCJIT can load at any address."""
    llvm.initialize_all_targets()
    llvm.initialize_all_asmprinters()
    target = llvm.Target.from_triple(triple or llvm.get_process_triple())
    return target.create_target_machine(opt=_OPTIMIZATION_LEVEL, jit=True)


def optimize(module: llvm.ModuleRef, machine: llvm.TargetMachine) -> None:
    """Verify a module, and optimize it in place."""
    module.triple = machine.triple
    module.data_layout = str(machine.target_data)
    module.verify()
    options = llvm.create_pipeline_tuning_options(speed_level=_OPTIMIZATION_LEVEL)
    with llvm.create_pass_builder(machine, options) as builder, builder.getModulePassManager() as passes:
        passes.run(module, builder)
