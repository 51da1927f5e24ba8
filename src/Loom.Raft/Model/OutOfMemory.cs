using Loom.Raft.Options;

namespace Loom.Raft.Model;

/// <summary>
/// The advice that a member gives when it has run out of memory, so that its operator does not search for a disk fault.
/// </summary>
internal static class OutOfMemory
{
    public static string Advice =>
        $"Its state does not fit into the {OptionText.Size(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes)} of memory that the process may use. "
        + "Its files are intact. Start it with more memory: raise the limit of the container, or DOTNET_GCHeapHardLimit. "
        + "To go back to less memory afterwards, delete keys, and run: loom compact --all.";
}
