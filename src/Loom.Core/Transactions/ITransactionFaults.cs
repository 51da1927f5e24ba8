namespace Loom.Core.Transactions;

/// <summary>
/// The faults that a test can inject into transactions. The clock of Loom.Testing implements this interface, because
/// each view of a store passes its clock on.
/// </summary>
internal interface ITransactionFaults
{
    /// <summary>Whether the first run of each transaction's function is discarded, as after a conflict.</summary>
    bool RunsTransactionsTwice { get; }
}
