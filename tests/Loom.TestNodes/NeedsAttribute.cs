namespace Loom.TestNodes;

/// <summary>What a test needs beyond <see cref="ILoomStore"/>. Each need takes it off some kinds of store.</summary>
[Flags]
internal enum Need
{
    None = 0,

    /// <summary>It tests what only a replica does, such as a read without waiting. It runs on no client.</summary>
    Replica = 1,

    /// <summary>
    /// It needs a new cluster in memory, to move the clock, kill a process, set options or count revisions from 1. It
    /// runs on no observer, because such a cluster has none.
    /// </summary>
    Memory = 2,

    /// <summary>It opens a store by itself, for example to make its node fail, or it uses none. It runs once.</summary>
    OwnStore = 4,

    /// <summary>It tests the test store itself, and runs on no other.</summary>
    TestStore = 8,
}

/// <summary>Says why a test, or each test of a class, cannot run on each kind of store.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class NeedsAttribute(Need needs) : Attribute
{
    public Need Needs => needs;
}
