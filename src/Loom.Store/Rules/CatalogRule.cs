using Loom.Core.Model;
using Loom.Raft.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Decides an <see cref="IndexOperation"/> (rule X7).</summary>
/// <remarks>
/// Each may be repeated, and does nothing if its index has gone. A change of the catalog makes no revision, as the grant
/// of a lease makes none. Only a step that writes fill keys does.
/// </remarks>
internal static class CatalogRule
{
    /// <summary>The number of a dropped index's fill keys that one command deletes, unless they exceed the next limit.</summary>
    private const int SweepKeys = 1024;

    private const int SweepBytes = 64 << 10;

    /// <summary>Stages an operation. Returns the code of a refusal, or 0.</summary>
    public static LoomErrorCode Stage(IndexOperation operation, StagedView state)
    {
        state.Batch.BeginDerived();
        state.Meter.Charge(WorkMeter.IndexSeekBytes + (WorkMeter.KeyBytes * state.Catalog.Of(operation.Map).Length));
        CatalogIndex? index = state.Catalog.Find(operation.Map, operation.Index.Span);
        return (operation.Action, index) switch
        {
            (IndexAction.Define, null) => Define(operation, state),
            (IndexAction.SetShape, _) => SetShape(operation, state),
            (IndexAction.Sweep, _) => Sweep(operation, state),
            (IndexAction.Fill, _) when state.Level < FeatureLevel.Third => LoomErrorCode.InvalidRequest,
            (_, null) or (IndexAction.Define, _) => 0,
            (IndexAction.Drop, _) => Drop(index, state),
            (IndexAction.Build or IndexAction.Fill or IndexAction.IndexRecord, _) => IndexBuildRule.Stage(
                index,
                operation,
                state
            ),
            (IndexAction.NoteUse, _) => Set(index with { UsedAt = Math.Max(index.UsedAt, state.Date) }, state),
            (IndexAction.NoteProblem, _) => NoteProblem(index, operation.Text, state),
            (IndexAction.NoteVerified, _) => Set(
                index with
                {
                    VerifiedVersion = operation.Version,
                    Problem = [],
                },
                state
            ),
            _ => throw new ArgumentOutOfRangeException(nameof(operation)),
        };
    }

    /// <summary>Stages a new or changed line of the catalog. Returns the code of a refusal, or 0.</summary>
    public static LoomErrorCode Set(CatalogIndex index, StagedView state)
    {
        bool isNew = state.Catalog.Of(index.Map.Name).InSlot(index.Slot) is null;
        Catalog next = state.Catalog.With(index);
        bool grows = next.Bytes > state.Catalog.Bytes;
        state.Meter.Charge(index.Bytes);
        state.Batch.Indexes.Changed.Add(index);
        state.Batch.Indexes.Catalog = next;
        state.Batch.Indexes.AddedBytes += isNew ? index.Bytes : 0;
        return grows && !next.Shares.Allows(index.Owner, isNew) ? LoomErrorCode.TooManyIndexes : 0;
    }

    /// <summary>Stores why an index does not work. The text is cut if it does not fit, because a refusal would hide it all.</summary>
    private static LoomErrorCode NoteProblem(CatalogIndex index, ReadOnlyMemory<byte> text, StagedView state)
    {
        bool fits = state.Catalog.Shares.Add(index.Owner, text.Length).Allows(index.Owner, isNew: false);
        int length = fits ? text.Length : Math.Min(text.Length, CatalogIndex.ShortProblemBytes);
        return Set(index with { Problem = text[..length].ToArray() }, state);
    }

    private static LoomErrorCode SetShape(IndexOperation operation, StagedView state)
    {
        CatalogShape old = state.Catalog.ShapeOf(operation.Map);
        state.Meter.Charge((4L * old.Bytes) + operation.Text.Length);
        if (!operation.Index.Span.SequenceEqual(StoredShape.HashOf(old.Shape)))
        {
            return 0;
        }

        CatalogShape next = new(operation.Map.ToArray(), operation.Text.ToArray(), state.User);
        state.Batch.Indexes.ChangedShapes.Add(next);
        state.Batch.Indexes.Catalog = state.Catalog.With(next);
        state.Batch.Indexes.AddedBytes += Math.Max(0, next.Bytes - old.Bytes);

        // A shape that passes to another user enlarges that user's part, even if it shrinks.
        bool grows = next.Bytes > (next.Owner == old.Owner ? old.Bytes : 0);
        return grows && !state.Catalog.Shares.Allows(next.Owner, isNew: old.Bytes == 0)
            ? LoomErrorCode.TooManyShapes
            : 0;
    }

    private static LoomErrorCode Define(IndexOperation operation, StagedView state)
    {
        state.Meter.Charge((long)WorkMeter.VisitBytes * operation.Text.Length);
        byte[] json = operation.Text.ToArray();
        if (IndexDefinition.Read(json) is not { } definition)
        {
            return LoomErrorCode.InvalidRequest;
        }

        MapKeys map = new(operation.Map.ToArray());
        if (FreeSlot(map, state) is not { } slot)
        {
            return LoomErrorCode.TooManyIndexes;
        }

        CatalogIndex index = state.Open(
            new(map, slot, json, definition, state.Batch.BeginRevision) { Owner = state.User, UsedAt = state.Date }
        );
        if (!operation.Index.Span.SequenceEqual(index.IdBytes))
        {
            return LoomErrorCode.InvalidRequest;
        }

        // The build ends with the last record of this moment. Otherwise it might never catch up with ascending keys.
        return state.Keys(map.Records, limit: 1, isDescending: true) is [var last]
            ? Set(index with { Unbuilt = map.Records with { End = (byte[])[.. last.Span, 0] } }, state)
            : Set(index with { BuiltAt = index.DefinedAt }, state);
    }

    /// <summary>Finds a slot whose range of fill keys is empty, so that an index never deletes a key of a caller.</summary>
    private static byte? FreeSlot(MapKeys map, StagedView state)
    {
        CatalogIndex[] others = state.Catalog.Of(map.Name);
        bool hasRoom = others.Count(one => !one.IsDropped) < Catalog.MaxIndexesOfMap;
        for (byte slot = 0; hasRoom && slot < byte.MaxValue; slot++)
        {
            if (others.InSlot(slot) is null && state.Count(map.FillKeys(slot), 0) == 0)
            {
                return slot;
            }
        }

        return null;
    }

    private static LoomErrorCode Drop(CatalogIndex index, StagedView state)
    {
        state.Batch.Indexes.Dropped.Add(index.Entries!);
        return DeleteFillKeys(index with { IsDropped = true, Entries = null, Unbuilt = default, Problem = [] }, state);
    }

    private static LoomErrorCode Sweep(IndexOperation operation, StagedView state) =>
        Array.Find(state.Catalog.Of(operation.Map), one => one.IsDropped) is { } index
            ? DeleteFillKeys(index, state)
            : 0;

    /// <summary>Deletes the next fill keys of a dropped index, and frees its slot with the last of them.</summary>
    private static LoomErrorCode DeleteFillKeys(CatalogIndex dropped, StagedView state)
    {
        KeyPage page = new(SweepKeys, SweepBytes);
        state.Visit(dropped.FillKeys, 0, ref page);
        _ = state.Delete(page.Within(dropped.FillKeys));
        if (page.Next is not null)
        {
            return Set(dropped, state);
        }

        state.Batch.Indexes.Changed.Add(dropped);
        state.Batch.Indexes.Catalog = state.Catalog.Without(dropped);
        return 0;
    }
}
