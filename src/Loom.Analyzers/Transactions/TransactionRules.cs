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
        "A transaction returns early after a write",
        "This {0} commits the write in line {1}, and {2}. To apply nothing, {3}. If it is meant to commit the earlier writes, call t.KeepWrites() before it."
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
        "This value depends on a read outside a transaction, so it would undo each change since that read. Use UpdateAsync, and make the new value from the one that it passes to your function, which is null if there is no record."
    );

    public static readonly DiagnosticDescriptor KeptState = Error(
        7,
        "A transaction keeps state between its runs",
        "'{0}' is declared outside the function, which runs again after a conflict. That run would find what the failed one has left in it. Change only a copy of it inside the function. Return the new value from the function, and assign it to '{0}' after the call."
    );

    public static readonly DiagnosticDescriptor IgnoredConflict = Error(
        8,
        "The result of a conditional put is ignored",
        "PutIfUnchangedAsync does not throw if the record has changed. It stores nothing, and returns null. Test its result, and report the conflict. If a skipped put is fine, write '_ =' before the await."
    );

    public static ImmutableArray<DiagnosticDescriptor> All =>
        [Dropped, NotPut, EarlyReturn, OutsideObject, AssignmentAsResult, StaleCopy, KeptState, IgnoredConflict];

    private static DiagnosticDescriptor Error(int number, string title, string message) =>
        new($"LOOMTXN{number:D3}", title, message, "Reliability", DiagnosticSeverity.Error, isEnabledByDefault: true);
}
