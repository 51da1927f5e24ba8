using NUnit.Framework;

namespace Loom.Core.Tests.Shapes.Changes;

/// <summary>Takes one change, in one form of class, through a rolling deployment and its rollback.</summary>
/// <remarks>Each record has the First value if the old release has created it, and the Second if the new one has.</remarks>
internal sealed class Deployment(ClassChange change, ClassForm form)
{
    private const int Untouched = 1;
    private const int OfOld = 2;
    private const int OfNew = 3;
    private const int OfRollback = 4;
    private const int Unfit = 5;

    private readonly SourceRelease? earlier = change.HasEarlierRecord ? new(form, Column.None) : null;
    private readonly SourceRelease old = new(form, change.Old);
    private readonly SourceRelease next = new(form, change.New, change.Unfit);

    /// <summary>The release that is making its first call or adding an index, which are the only calls that Loom may refuse.</summary>
    private SourceRelease? starting;

    public IEnumerable<SourceRelease> Releases => earlier is null ? [old, next] : [earlier, old, next];

    /// <summary>Whether the change has cost an edit of the source.</summary>
    public bool HasNeededAnEdit => next.HasUsedItsEdit;

    public override string ToString() => $"{change.Name} ({string.Join(" => ", Releases.Select(FirstLineOf))})";

    /// <summary>Returns true if all went well, and false if a class was refused and has been edited as its error says.</summary>
    /// <param name="startProcess">Returns the store of a new process.</param>
    public async Task<bool> TryAsync(Func<ILoomStore> startProcess)
    {
        string map = $"items-{Guid.NewGuid():N}";
        try
        {
            await RunAsync(release => Server.Start(startProcess(), map, release));
            return true;
        }
        catch (Exception refusal)
            when (starting is { HasUsedItsEdit: false }
                && refusal is NotSupportedException or LoomException { Code: LoomErrorCode.ShapeMismatch }
            )
        {
            // A shape has no names of types, so the error leaves the name of a former enum to its reader.
            starting.Follow(refusal.Message.Replace("TheOldType", change.Old.Type, StringComparison.Ordinal));
            return false;
        }
    }

    private static string FirstLineOf(SourceRelease release) => release.Source.Split('\n')[0];

    private async Task RunAsync(Func<SourceRelease, Server> start)
    {
        if (earlier is not null)
        {
            await start(earlier).PutAsync(Untouched, "untouched", Sample.First);
        }

        starting = old;
        Server running = start(old);
        await running.PutAsync(OfOld, "old", Sample.First);
        if (earlier is null)
        {
            await running.PutAsync(Untouched, "untouched", Sample.First);
        }

        starting = next;
        Server deployed = start(next);
        await deployed.PutAsync(OfNew, "new", Sample.Second);
        starting = null;
        await WriteInTurnsAsync(running, deployed);

        Server alone = start(next);
        starting = next;
        Func<Sample, Task<int[]>>? find = await alone.AddIndexAsync();
        starting = null;
        await ExpectKeysAsync(find, Sample.First, [Untouched, OfOld]);

        Server rolledBack = start(old);
        await rolledBack.PutAsync(OfRollback, "rollback", Sample.First);
        await WriteInTurnsAsync(rolledBack, alone);
        await alone.ExpectAsync(OfRollback, "rollback", Sample.First);
        await ExpectKeysAsync(find, Sample.First, [Untouched, OfOld, OfRollback]);
        await ExpectKeysAsync(find, Sample.Second, [OfNew]);
        if (change.Unfit is not null)
        {
            await alone.PutAsync(Unfit, "unfit", Sample.Unfit);
            await alone.ExpectAsync(Unfit, "unfit", Sample.Unfit);
            await ExpectUnreadableAsync(running);
            await ExpectUnreadableAsync(rolledBack);
        }
    }

    /// <summary>Lets each server update and put the record that the other one has created.</summary>
    private static async Task WriteInTurnsAsync(Server older, Server newer)
    {
        await older.ExpectAsync(Untouched, "untouched", Sample.First);
        await newer.ExpectAsync(Untouched, "untouched", Sample.First);
        await WriteAsync(older, newer, OfNew, Sample.Second);
        await WriteAsync(newer, older, OfOld, Sample.First);
    }

    private static async Task WriteAsync(Server writer, Server reader, int key, Sample value)
    {
        await writer.UpdateAsync(key, "updated");
        await writer.ExpectAsync(key, "updated", value);
        await reader.ExpectAsync(key, "updated", value);
        await writer.PutAsync(key, "put", value);
        await reader.ExpectAsync(key, "put", value);
    }

    private async Task ExpectKeysAsync(Func<Sample, Task<int[]>>? find, Sample value, int[] keys)
    {
        // Other records may have null too.
        if (find is null || next.ValueOf(value) is null)
        {
            return;
        }

        int[] found = await find(value);
        if (!found.SequenceEqual(keys))
        {
            throw new AssertionException($"The index finds [{string.Join(", ", found)}] for the {value} value.");
        }
    }

    private async Task ExpectUnreadableAsync(Server server)
    {
        try
        {
            throw new AssertionException($"The old class reads '{old.ValueIn(await server.GetAsync(Unfit))}'.");
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.UnreadableRecord)
        {
            // An error is right, because the old type cannot hold the value.
        }
    }
}
