namespace Loom.Core.Model;

/// <summary>
/// How large a transaction may be. These bounds are the same on every member, because apply checks them too. etcd's
/// limit of 128 operations is checked only where a call of etcd's API arrives.
/// </summary>
internal static class OperationLimits
{
    /// <summary>
    /// The maximum number of conditions and operations in one request, nested ones included. All other writes wait
    /// while a request is applied.
    /// </summary>
    public const int MaxOperations = 50_000;

    /// <summary>
    /// The largest value that an operator may give to <c>--max-txn-ops</c>, which limits the operations in a
    /// transaction of etcd's API.
    /// </summary>
    public const int MaxEtcdOperations = 10_000;

    /// <summary>
    /// The maximum depth of nested transactions. It is limited because all code that walks a transaction is recursive.
    /// </summary>
    public const int MaxNesting = 128;

    /// <summary>
    /// The maximum length of a key in bytes. All keys are in the memory of every replica, so longer data belongs into a
    /// value.
    /// </summary>
    public const int MaxKeyBytes = 65_535;
}
