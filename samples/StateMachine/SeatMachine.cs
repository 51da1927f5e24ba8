using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text.Json;
using Loom.Raft;
using Seats = System.Collections.Immutable.ImmutableSortedDictionary<int, string>;

namespace LoomSamples;

/// <summary>
/// The seats of a hall, each with the guest who booked it first. The state is immutable, so readers, checkpoints and
/// snapshots each keep the version that they took, without a lock.
/// </summary>
internal sealed class SeatMachine(string directory) : IReplicatedStateMachine
{
    private readonly CheckpointFiles files = new(directory);
    private volatile Seats seats = Seats.Empty;
    private volatile bool isCondemned;
    private volatile bool isWriting;
    private Task checkpoint = Task.CompletedTask;

    /// <summary>The guest of each booked seat, as this member has applied it. Any thread may read it.</summary>
    public Seats Seats => isCondemned ? throw new InvalidOperationException("This member's state is wrong.") : seats;

    /// <summary>The index of the checkpoint that this process began with, or 0.</summary>
    public long OpenedAt { get; private set; }

    /// <summary>The index of the last snapshot that this process got from another member, or 0.</summary>
    public long InstalledAt { get; private set; }

    public StateCheckpoint? Open(StateOrigin origin)
    {
        if (files.Open(origin) is not var (newest, previousIndex))
        {
            return null;
        }

        seats = Parse(newest.State);
        OpenedAt = newest.At.Index;
        return new StateCheckpoint(newest.At, previousIndex);
    }

    public void ApplyBatch(ReadOnlySpan<CommittedEntry> entries, Span<ApplyResult> results)
    {
        Seats.Builder next = seats.ToBuilder();
        for (int i = 0; i < entries.Length; i++)
        {
            ReadOnlySpan<byte> payload = entries[i].Payload.Span;
            BookingCode code =
                Booking.Decode(payload) is not var (seat, guest) ? BookingCode.Invalid
                : next.TryAdd(seat, guest) || next[seat] == guest ? BookingCode.Booked
                : BookingCode.Taken;
            results[i] = new ApplyResult
            {
                Outcome = new Outcome { Code = (int)code },
                Hash = BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData([(byte)code, .. payload])),
            };
        }

        seats = next.ToImmutable();
    }

    public bool BeginCheckpoint(StatePosition at, Action<Exception?> completed)
    {
        if (isWriting)
        {
            return false;
        }

        isWriting = true;
        Seats captured = seats;
        checkpoint = Task.Run(() => files.Save(at, Serialize(captured)))
            .ContinueWith(
                saved =>
                {
                    isWriting = false;
                    completed(saved.Exception?.InnerException);
                },
                TaskScheduler.Default
            );
        return true;
    }

    public IStateSnapshot CaptureSnapshot(StatePosition at)
    {
        Seats captured = seats;
        return new Snapshot(at, new Lazy<byte[]>(() => Serialize(captured)));
    }

    public IStateInstallation BeginInstall(StatePosition at, ReadOnlyMemory<byte> header) =>
        new Installation(at, header, files);

    public void Switch(IStateInstallation installation)
    {
        Installation installed = (Installation)installation;
        files.Adopt(installed.Path, installed.At.Index);
        seats = Parse(installed.State);
        InstalledAt = installed.At.Index;
        isCondemned = false;
    }

    public void Condemn()
    {
        isCondemned = true;
        files.Condemn();
    }

    public void Close()
    {
        if (!checkpoint.Wait(TimeSpan.FromSeconds(5)))
        {
            throw new TimeoutException("A checkpoint is still being written.");
        }
    }

    private static byte[] Serialize(Seats state) => JsonSerializer.SerializeToUtf8Bytes(state);

    private static Seats Parse(byte[] state) => JsonSerializer.Deserialize<Seats>(state)!;
}
