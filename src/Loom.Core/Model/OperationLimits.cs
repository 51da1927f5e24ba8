namespace Loom.Store.Model;

/// <summary>How many operations a transaction may have.</summary>
/// <param name="InList">As etcd counts: in the longest of its three lists, what is nested in it counted in.</param>
/// <param name="Together">Of the whole request: the rule above lets nested transactions multiply.</param>
internal readonly record struct OperationLimits(int InList, int Together)
{
    /// <summary>
    /// The largest value of --max-txn-ops. Each member checks its own setting before it proposes. Apply and the
    /// decoder check this, so that members with different settings decide alike.
    /// </summary>
    public const int MaxOperations = 10_000;

    /// <summary>Operations and conditions of one request together, before it is proposed.</summary>
    public const int MaxOperationsTogether = 50_000;

    /// <summary>Transactions inside of each other: all that look at one go down by recursion.</summary>
    public const int MaxNesting = 128;

    /// <summary>The longest key. All keys are in the memory of every replica, so longer data belongs into a value.</summary>
    public const int MaxKeyBytes = 65_535;

    /// <summary>An entry of the log was accepted by some member's setting. So apply checks only what protects it.</summary>
    public static OperationLimits OfLog { get; } = new(MaxOperations, int.MaxValue);

    /// <summary>What a member accepts with a setting.</summary>
    public static OperationLimits Of(int setting) => new(setting, MaxOperationsTogether);
}
