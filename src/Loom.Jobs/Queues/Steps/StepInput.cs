namespace Loom.Jobs;

/// <summary>The input that a workflow has given to a step, serialized at the time of the call.</summary>
internal sealed class StepInput
{
    /// <summary>What the step and its undo get: the recorded input if there is one, and else that of this run.</summary>
    public ReadOnlyMemory<byte> Bytes { get; set; }
}
