using System.Globalization;

namespace Loom.Core.Records;

/// <summary>
/// Creates the errors about typed records. Each message gives the code, the cause, the outcome and the fix, in that
/// order.
/// </summary>
internal static class TypedErrors
{
    public static LoomException Exists(string key) =>
        new(
            LoomErrorCode.RecordExists,
            $"The record {KeyText.Show(key)} exists already. Nothing was applied. Insert under another key, or replace the record with a put. If the key comes from NextIdAsync, and records were loaded with their own ids, put the highest of those into loom/ids/NAME (docs/embed/records.md)."
        );

    public static LoomException TooManyToDelete(string map, LoomErrorCode code) =>
        new(
            code,
            $"The query has too many records of the map '{map}' for one transaction. Nothing was applied. Call DeleteInStepsAsync outside of a transaction. It deletes any number of records, but not atomically."
        );

    public static LoomException NewerRecord(string key, int version, int own) =>
        new(
            LoomErrorCode.OutdatedMap,
            $"The record {KeyText.Show(key)} has version {version}, and the map of this process has version {own}. Nothing was applied. Use a process whose map has version {version} or higher (SetVersion). Deploy a new version in two stages (docs/embed/changing-types.md)."
        );

    public static LoomException Unmatched(string key, string member, Type type) =>
        new(
            LoomErrorCode.OutdatedMap,
            $"The record {KeyText.Show(key)} has the property '{member}', which {type.Name} of this process lacks. This write moves or replaces that object, or changes it in a list, so the property's place is not certain. Nothing was applied. Make this change in a process that knows the property. If you have removed it for good, put [LoomRemoved(\"{member}\")] on {type.Name} (docs/embed/changing-types.md)."
        );

    public static LoomException LacksRequired(string key, string member, Type type) =>
        new(
            LoomErrorCode.OutdatedMap,
            $"The record {KeyText.Show(key)} would get a new {type.Name} without the property '{member}', which this process lacks. Another class has no default for it, and could not read that record. Nothing was applied. Add the property to {type.Name}. Only if you have removed it for good, put [LoomRemoved(\"{member}\")] on {type.Name}. Before that, deploy a release that gives the property a default, or old servers and a rollback cannot read new records (docs/embed/changing-types.md)."
        );

    public static LoomException NewerType(string key, string derived, Type type) =>
        new(
            LoomErrorCode.OutdatedMap,
            $"The record {KeyText.Show(key)} has the derived type {KeyText.Show(derived)}, which {type.Name} of this process lacks, so this write would drop it. Nothing was applied. Make this change in a process that knows that type, or delete the record first (docs/embed/changing-types.md)."
        );

    public static LoomException CannotKeep(string key, string member, string format) =>
        new(
            LoomErrorCode.OutdatedMap,
            $"The record {KeyText.Show(key)} has the property '{member}', which the type of this process lacks. {format} cannot keep it. Nothing was applied. Make this change in a process that knows the property (docs/embed/changing-types.md)."
        );

    public static LoomException MayBeNewer(string key) =>
        new(
            LoomErrorCode.OutdatedMap,
            $"The type of this process cannot read the record {KeyText.Show(key)}, which may have properties that only a newer class knows. MessagePack cannot keep them. Nothing was applied. Make this change in a process that has the newer class (docs/embed/changing-types.md)."
        );

    public static LoomException Conflict(string key, int attempts) =>
        new(
            LoomErrorCode.Conflict,
            $"Other writers changed {KeyText.Show(key)} first, in each of {attempts} attempts. Nothing was applied. Try again, or spread the writes over more keys."
        );

    public static LoomException Stale(string key, bool isDeleted) =>
        new(
            LoomErrorCode.Conflict,
            isDeleted
                ? $"The record {KeyText.Show(key)} was deleted after this object was read, and the put would bring it back. Nothing was applied. Make your change in the function of UpdateAsync, which gets the current value, or null. To create the record again, call UpdateAsync(key, _ => value)."
                : $"The record {KeyText.Show(key)} has changed since this object was read, and the put would undo that change. Nothing was applied. Make your change in the function of UpdateAsync, which gets the current value. To overwrite the record deliberately, call UpdateAsync(key, _ => value)."
        );

    public static LoomException AlwaysCompacted() =>
        new(
            LoomErrorCode.Conflict,
            "In each run of the transaction's function, a compaction removed the revision that it read. Nothing was applied. Make the function faster, or keep more history."
        );

    public static ArgumentException NoValue(Type type) =>
        new(
            $"A {type.Name.Split('`')[0]} is what a call of Loom returns, and no value to store. Nothing was applied. Pass the value inside it, such as its Value property."
        );

    public static ArgumentException NotAwaited() =>
        new("The value is a task. Nothing was applied. Await it, and pass its result.");

    public static LoomException Unreadable(string key, Type type, Exception inner) =>
        new(
            LoomErrorCode.UnreadableRecord,
            $"The record {KeyText.Show(key)} cannot be read as {type.Name}: {inner.Message.TrimEnd('.')}. Nothing was applied. Read it with the type and serializer that wrote it, or replace it.",
            WriteOutcome.NotApplied,
            inner
        );

    public static LoomException QueueFull(string key, int callers) =>
        new(
            LoomErrorCode.Overloaded,
            string.Create(
                CultureInfo.InvariantCulture,
                $"{callers:N0} callers of this process wait to change {KeyText.Show(key)}. Nothing was applied. Try again later, or spread the writes over more keys."
            )
        );

    public static OperationCanceledException Cancelled(string key, CancellationToken token) =>
        new(
            $"The transaction that changes {KeyText.Show(key)} was cancelled. It is applied once or not at all, possibly later. Repeat it only if it is safe to apply twice.",
            token
        );

    public static OverflowException Overflow(string key, long amount) =>
        new($"The number in {KeyText.Show(key)} plus {amount} is no long. Nothing was applied.");

    public static LoomException NoTurn(string key) =>
        new(
            LoomErrorCode.Overloaded,
            $"This call waited too long behind other callers that change {KeyText.Show(key)}. Nothing was applied. Try again later, or spread the writes over more keys."
        );

    /// <summary>
    /// Creates the error for a step that has failed before a write, such as the grant of its lease. Whatever became of
    /// that step, the write itself was never sent.
    /// </summary>
    public static LoomException NotSent(string step, LoomException inner) =>
        new(
            inner.Code,
            $"The cluster did not confirm {step}. Outcome of this write: not applied. Try again.",
            WriteOutcome.NotApplied,
            inner
        );

    public static InvalidOperationException NoReplica() =>
        new(
            "Get and GetRecord read the replica in this process, and this store has none. Await GetAsync or GetRecordAsync."
        );
}
