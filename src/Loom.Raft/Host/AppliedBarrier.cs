using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Text;
using Loom.Raft.Observers;

namespace Loom.Raft.Host;

/// <summary>Waits until all healthy members and observers have applied an entry (rule P10).</summary>
/// <remarks>
/// The leader knows only what the members have flushed, and nothing of their observers. So each member is asked, and
/// responds for itself and the observers that it feeds. The request is an index (i64). The response is the name of a
/// replica that is still on its way there, or empty.
/// </remarks>
internal sealed class AppliedBarrier
{
    /// <summary>How long a member holds a request before it responds that a replica is still behind.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(500);

    public static readonly TimeSpan RpcTimeout = TimeSpan.FromSeconds(3);

    private const string Topic = "loom.applied";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    private readonly ReplicaHost host;
    private readonly Lock gate = new();
    private readonly ApplyProgress own = new();

    // The members that have failed to respond, each with the newest request to it, for which nothing waits.
    private readonly ConcurrentDictionary<MemberId, Task<MemberResponse>> silent = new();

    public AppliedBarrier(ReplicaHost host)
    {
        this.host = host;
        _ = host.Rpc.Handle(Topic, RespondAsync);
    }

    /// <summary>Waits briefly for all healthy replicas to apply an index. Only one call runs at a time.</summary>
    /// <returns>The name of a healthy replica that has not applied it yet, or null if there is none.</returns>
    public async Task<string?> FindLaggardAsync(long index)
    {
        Configuration members = host.Board.Listed;
        foreach (MemberId removed in silent.Keys.Where(id => members.Find(id) is null))
        {
            _ = silent.TryRemove(removed, out _);
        }

        string?[] laggards = await Task.WhenAll(members.Members.Select(member => AskAsync(member.Id, index)))
            .ConfigureAwait(false);
        return host.Context.IsStopping ? null : Array.Find(laggards, name => name is not null);
    }

    private async Task<string?> AskAsync(MemberId member, long index)
    {
        if (await IsSilentAsync(member).ConfigureAwait(false))
        {
            return null;
        }

        Task<MemberResponse> call = CallAsync(member, index);
        MemberResponse response = await call.ConfigureAwait(false);
        if (response.Problem is not null)
        {
            silent[member] = call;
        }

        return response.Bytes.IsEmpty ? null : Encoding.UTF8.GetString(response.Bytes.Span);
    }

    /// <summary>
    /// Returns whether a member has not responded since it last failed to. Such a member is asked in the background,
    /// because it would otherwise cost each round the whole timeout.
    /// </summary>
    private async ValueTask<bool> IsSilentAsync(MemberId member)
    {
        if (!silent.TryGetValue(member, out Task<MemberResponse>? call))
        {
            return false;
        }

        if (!call.IsCompleted)
        {
            return true;
        }

        MemberResponse response = await call.ConfigureAwait(false);
        if (response.Problem is not null)
        {
            silent[member] = CallAsync(member, index: 0);
            return true;
        }

        _ = silent.TryRemove(member, out _);
        return false;
    }

    private Task<MemberResponse> CallAsync(MemberId member, long index)
    {
        byte[] request = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(request, index);
        return host.Rpc.CallAsync(member, Topic, request, RpcTimeout);
    }

    private async ValueTask<byte[]> RespondAsync(ReadOnlyMemory<byte> request, CancellationToken token)
    {
        long index = BinaryPrimitives.ReadInt64LittleEndian(request.Span);
        long until = host.Now + (MaxWait.Ticks * TimeSpan.NanosecondsPerTick);
        while (true)
        {
            // This comes first, because it also asks the observers to report.
            string? observer = await host.Feed.Thread.FindLaggardAsync(index).WaitAsync(token).ConfigureAwait(false);
            string? laggard = IsApproaching(index) ? host.Context.Options.Name : observer;
            if (laggard is null || host.Now >= until)
            {
                return laggard is null ? [] : Encoding.UTF8.GetBytes($"'{laggard}'");
            }

            await Task.Delay(PollInterval, token).ConfigureAwait(false);
        }
    }

    private bool IsApproaching(long index)
    {
        lock (gate)
        {
            long now = host.Now;
            own.Note(new(host.Board.Status.AppliedIndex, host.Context.Options.AppliedCommands()), now);
            return own.IsApproaching(index, now);
        }
    }
}
