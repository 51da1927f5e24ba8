using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text;
using Loom.Core.Commands;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.State;
using Loom.Store.Storage;

namespace Loom;

/// <summary>Reads the records of a data directory for the checks before a start, and changes no file (rule L13).</summary>
/// <param name="dataDirectory">The member's data directory.</param>
internal sealed class StoredStore(string dataDirectory) : IStoredState
{
    // A module's id changes with its code, also between builds that have the same version.
    private static readonly ulong OwnBuildId = XxHash3.HashToUInt64(
        Encoding.UTF8.GetBytes(
            string.Join(
                ' ',
                typeof(LoomStateMachine).Module.ModuleVersionId,
                typeof(IndexDefinition).Module.ModuleVersionId,
                typeof(RaftNode).Module.ModuleVersionId,
                RuntimeInformation.FrameworkDescription,
                RuntimeInformation.ProcessArchitecture
            )
        )
    );

    private readonly string records = Path.Combine(dataDirectory, "records");

    public ulong BuildId => OwnBuildId;

    /// <inheritdoc cref="LoomStateMachine.FollowLoad"/>
    public Func<IRecordRebuild, IRecordRebuild> FollowLoad { get; init; } = static rebuild => rebuild;

    public IReadOnlyList<StatePosition> ReadCheckpoints()
    {
        if (!Directory.Exists(records))
        {
            return [];
        }

        CheckpointFiles files = new(records);
        StatePosition?[] checkpoints = [.. files.List().Select(name => PositionOf(() => files.Read(name)))];

        // A received snapshot must be readable too, but it may never replace the state.
        files.ListInstalled().ForEach(index => PositionOf(() => files.ReadInstalled(index)));
        return [.. checkpoints.OfType<StatePosition>()];
    }

    public IReplicatedStateMachine CreateTrial() =>
        new LoomStateMachine(new KeyIndex(), new StoredRecordDirectory(records, [])) { FollowLoad = FollowLoad };

    /// <inheritdoc/>
    /// <remarks>
    /// Those builds wrote the constants in the definition of an index without the prefix of their type, as in "j:0". A
    /// replay would refuse that definition, and then each write that requires the index.
    /// </remarks>
    public bool IsForeign(ReadOnlyMemory<byte> payload)
    {
        try
        {
            return CommandReader.Decode(payload) is TransactionCommand { Transaction.Success: { } operations }
                && operations
                    .OfType<IndexOperation>()
                    .Any(one => one.Action == IndexAction.Define && IsOlderDefinition(one.Text.Span));
        }
        catch (CommandFormatException)
        {
            // Each version refuses such an entry in the same way, or stops at it.
            return false;
        }
    }

    // Loom 0.9 also logs definitions that it then refuses, such as one that is nested too deeply.
    private static bool IsOlderDefinition(ReadOnlySpan<byte> json) =>
        IndexDefinition.Read(json) is null
        && Encoding.UTF8.GetString(json).Split("\"Value\":\"").Skip(1).Any(value => value is not [_, ':', ..]);

    private static StatePosition? PositionOf(Func<CheckpointFile> read)
    {
        try
        {
            StoredState stored = read().Stored;
            _ = StateHeader.Decode(stored.State.Span);
            return stored.At;
        }
        catch (Exception e)
            when (e is CheckpointDamagedException or IOException or RaftException { Code: RaftErrorCode.Corruption })
        {
            return null;
        }
    }
}
