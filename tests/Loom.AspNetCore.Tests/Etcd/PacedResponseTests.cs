using System.Buffers;
using System.IO.Pipelines;
using Loom.AspNetCore.Calls;
using Loom.TestSupport;
using Microsoft.AspNetCore.Http.Features;

namespace Loom.AspNetCore.Tests.Etcd;

/// <summary>
/// Goal: a response arrives as it was written, whatever its size, and its client has a time for each piece and not for
/// the whole.
/// </summary>
[TestFixture]
internal sealed class PacedResponseTests
{
    [Test]
    public async Task What_is_written_arrives(
        [Values(0, 100, 20_000, 262_143, 262_144, 3_000_000)] int length,
        [Values(0, 1, 70_000)] int hint
    )
    {
        Pipe pipe = new();
        PacedResponse response = new(new Body(pipe.Writer), TimeSpan.FromMinutes(1));
        byte[] bytes = new byte[length];
        new Random(length).NextBytes(bytes);
        Task<byte[]> reading = ReadAsync(pipe.Reader);
        for (int at = 0; at < length; )
        {
            Memory<byte> room = response.GetMemory(hint);
            int part = Math.Min(Math.Min(room.Length, length - at), 4099);
            bytes.AsMemory(at, part).CopyTo(room);
            response.Advance(part);
            at += part;
            Assert.That(response.UnflushedBytes, Is.EqualTo(at));
        }

        await response.FlushAsync();
        response.Write("end"u8);
        await response.FlushAsync();
        await pipe.Writer.CompleteAsync();
        Assert.That((await reading).AsSpan().SequenceEqual([.. bytes, .. "end"u8]));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_slow_client_gets_all_and_one_that_takes_nothing_is_left([Values] bool slow)
    {
        Pipe pipe = new(new PipeOptions(pauseWriterThreshold: 1000, resumeWriterThreshold: 500));
        PacedResponse response = new(new Body(pipe.Writer), TimeSpan.FromSeconds(4));
        response.Write(new byte[600_000]);
        Task<FlushResult> flushing = response.FlushAsync().AsTask();
        long taken = 0;
        while (slow && taken < 600_000)
        {
            // All of it takes longer than the time for a piece: there are seven.
            await Task.Delay(700);
            ReadResult read = await pipe.Reader.ReadAsync();
            taken += read.Buffer.Length;
            pipe.Reader.AdvanceTo(read.Buffer.End);
        }

        Assert.That((await flushing.WaitAsync(TimeSpan.FromSeconds(60))).IsCompleted, Is.EqualTo(!slow));
        Assert.That(response.UnflushedBytes, slow ? Is.Zero : Is.LessThan(300_000), "the rest is not kept");
    }

    /// <summary>
    /// Method: there is one thread for the response and for another call, and the client takes all at once.
    /// </summary>
    [Test]
    public async Task Other_calls_go_between_the_pieces_of_a_large_answer()
    {
        TaskScheduler thread = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;
        Task RunAsync(Func<Task> call) =>
            Task.Factory.StartNew(call, CancellationToken.None, TaskCreationOptions.None, thread).Unwrap();
        PacedResponse response = new(new Body(PipeWriter.Create(Stream.Null)), TimeSpan.FromMinutes(1));
        response.Write(new byte[3_000_000]);
        long left = 0;
        Task other = Task.CompletedTask;
        await RunAsync(async () =>
        {
            other = RunAsync(() =>
            {
                left = response.UnflushedBytes;
                return Task.CompletedTask;
            });
            await response.FlushAsync();
        });
        await other;
        Assert.That(left, Is.GreaterThan(2_000_000));
        Assert.That(response.UnflushedBytes, Is.Zero);
    }

    private sealed class Body(PipeWriter writer) : IHttpResponseBodyFeature
    {
        public Stream Stream => throw new NotSupportedException();

        public PipeWriter Writer => writer;

        public Task CompleteAsync() => throw new NotSupportedException();

        public void DisableBuffering() => throw new NotSupportedException();

        public Task SendFileAsync(
            string path,
            long offset,
            long? count,
            CancellationToken cancellationToken = default
        ) => throw new NotSupportedException();

        public Task StartAsync(CancellationToken cancellationToken = default) => throw new NotSupportedException();
    }

    private static async Task<byte[]> ReadAsync(PipeReader reader)
    {
        using MemoryStream all = new();
        await reader.CopyToAsync(all);
        return all.ToArray();
    }
}
