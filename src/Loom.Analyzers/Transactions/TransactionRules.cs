using System.Collections.Immutable;
using Microsoft.CodeAnalysis;

namespace Loom.Analyzers.Transactions;

/// <summary>
/// The errors about transactions and updates. docs/reference/analyzers.md explains each one. Users suppress them by id,
/// so never change an id.
/// </summary>
internal static class TransactionRules
{
    public static readonly DiagnosticDescriptor Dropped = Error(
        1,
        "A transaction does not await a task",
        "Nothing awaits {0}, so the transaction could commit without its writes. {1}."
    );

    public static readonly DiagnosticDescriptor NotPut = Error(
        2,
        "A transaction changes a record and writes nothing",
        "This may change '{0}', but the function has no write, so nothing is stored. Loom does not save changes automatically. Call t.Put after the last change. If the change is not meant to be stored, make it on a copy, or call t.Rollback() before the function returns."
    );

    public static readonly DiagnosticDescriptor EarlyReturn = Error(
        3,
        "A transaction returns between two writes",
        "This {0} commits the write in line {1}, and skips the one in line {2}. To apply nothing, {3}. If it is meant to commit the earlier writes, call t.KeepWrites() before it."
    );

    public static readonly DiagnosticDescriptor OutsideObject = Error(
        4,
        "A transaction changes and puts an object from outside",
        "'{0}' comes from outside the function, which runs again after a conflict. The change could count twice, or overwrite that of another writer. Read or create '{0}' inside the function, and move the checks that depend on it there too."
    );

    public static readonly DiagnosticDescriptor AssignmentAsResult = Error(
        5,
        "An update returns the value of an assignment",
        "An update stores what its function returns, and C# returns {1}. Write a block that makes the assignment and then returns '{0}'."
    );

    public static readonly DiagnosticDescriptor StaleCopy = Error(
        6,
        "A put stores a copy of a record that was read outside a transaction",
        "This copy comes from a read outside a transaction, so the put would undo each change since that read. Use UpdateAsync, and make the copy from the value that it passes to you. To fail if the record has changed, use PutIfUnchangedAsync."
    );

    public static ImmutableArray<DiagnosticDescriptor> All =>
        [Dropped, NotPut, EarlyReturn, OutsideObject, AssignmentAsResult, StaleCopy];

    private static DiagnosticDescriptor Error(int number, string title, string message) =>
        new($"LOOMTXN{number:D3}", title, message, "Reliability", DiagnosticSeverity.Error, isEnabledByDefault: true);
}
