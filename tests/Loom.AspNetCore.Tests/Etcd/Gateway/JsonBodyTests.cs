using System.IO.Pipelines;
using System.Text;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Etcd.Gateway;
using Loom.TestSupport;

namespace Loom.AspNetCore.Tests.Etcd.Gateway;

/// <summary>
/// Bodies as they may come: in pieces of any size, several values, endless, slow, nested without end.
/// </summary>
[TestFixture]
internal sealed class JsonBodyTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private static readonly string[] Values =
    [
        """{"a":[1,2.5e-3,{"b":null}],"c":"x\"\\\u00e9}{","d":true}""",
        "[]",
        """["\\","]"]""",
        "{}",
        "\"\"",
        "null",
        "[[[]]]",
        """{"a":{"a":{"a":{}}}}""",
    ];

    [Test]
    public async Task Values_are_found_whatever_the_pieces(
        [Values(1, 2, 3, 7, 1000)] int piece,
        [Values("", " ", "\n\t")] string between
    )
    {
        string text = string.Concat(Values.Select(value => value + between));
        Assert.That(await ReadAllAsync(text, piece), Is.EqualTo(Values));
    }

    [Test]
    public async Task Values_need_nothing_between_them()
    {
        Assert.That(
            await ReadAllAsync("""{"a":1}{"b":2}[3]"x"[4]null{}""", 3),
            Is.EqualTo((string[])["""{"a":1}""", """{"b":2}""", "[3]", "\"x\"", "[4]", "null", "{}"])
        );
    }

    [TestCase("{\"a\":1", "unexpected EOF")]
    [TestCase("nul", "unexpected EOF")]
    [TestCase("-", "expected a JSON object")]
    [TestCase("1.", "expected a JSON object")]
    [TestCase("}", "expected a JSON object")]
    [TestCase("\u0001", "expected a JSON object")]
    public async Task What_cannot_be_a_request_is_refused(string text, string error)
    {
        JsonBodyException exception = (
            await Assert.ThrowsAsync<JsonBodyException>(async () => await ReadAllAsync(text, 1))
        )!;
        Assert.That(
            (exception.Code, exception.Message),
            Is.EqualTo((StatusCode.InvalidArgument, $"malformed request: {error}"))
        );
    }

    [Test]
    public async Task A_malformed_value_is_called_so_when_it_meets_a_bound([Values(0, 5000)] int more)
    {
        Pipe pipe = new();
        JsonBody body = new(
            pipe.Reader,
            new RequestBudget(1000, 400, new MemoryBudget(long.MaxValue)),
            TimeSpan.FromMilliseconds(50)
        );
        await pipe.Writer.WriteAsync("{a"u8.ToArray());
        Task<ReadOnlyMemory<byte>?> reading = body.ReadAsync(CancellationToken.None).AsTask();
        await pipe.Writer.WriteAsync(Encoding.UTF8.GetBytes(new string('x', more)));
        Assert.That(
            (await Assert.ThrowsAsync<JsonBodyException>(async () => await reading))!.Code,
            Is.EqualTo(StatusCode.InvalidArgument)
        );
    }

    [Test]
    public async Task Nesting_is_bounded()
    {
        Assert.That(await ReadAllAsync(new string('[', 100) + new string(']', 100), 1000), Has.Count.EqualTo(1));
        JsonBodyException exception = (
            await Assert.ThrowsAsync<JsonBodyException>(async () =>
                await ReadAllAsync(new string('[', 1_000_000), 4096)
            )
        )!;
        Assert.That(exception.Message, Is.EqualTo("malformed request: exceeded max depth"));
    }

    [Test]
    public async Task A_value_has_a_size_and_a_body_has_none()
    {
        string value = "\"" + new string('x', 900) + "\"";
        Assert.That(await ReadAllAsync(string.Concat(Enumerable.Repeat(value, 100)), 777), Has.Count.EqualTo(100));
        JsonBodyException exception = (
            await Assert.ThrowsAsync<JsonBodyException>(async () =>
                await ReadAllAsync("\"" + new string('x', 5000) + "\"", 100)
            )
        )!;
        Assert.That(exception.Code, Is.EqualTo(StatusCode.ResourceExhausted));
    }

    [Test]
    public async Task A_value_that_has_begun_must_end()
    {
        Pipe pipe = new();
        JsonBody body = new(
            pipe.Reader,
            new RequestBudget(1000, 400, new MemoryBudget(long.MaxValue)),
            TimeSpan.FromMilliseconds(50)
        );
        await pipe.Writer.WriteAsync("{\"a\":"u8.ToArray());
        JsonBodyException exception = (
            await Assert.ThrowsAsync<JsonBodyException>(async () => await body.ReadAsync(CancellationToken.None))
        )!;
        Assert.That(exception.Code, Is.EqualTo(StatusCode.DeadlineExceeded));
    }

    [Test]
    public async Task Between_values_a_client_may_wait()
    {
        Pipe pipe = new();
        JsonBody body = new(
            pipe.Reader,
            new RequestBudget(1000, 400, new MemoryBudget(long.MaxValue)),
            TimeSpan.FromMilliseconds(50)
        );
        await pipe.Writer.WriteAsync("{}"u8.ToArray());
        Assert.That(await body.ReadAsync(CancellationToken.None), Is.Not.Null);
        Task<ReadOnlyMemory<byte>?> second = body.ReadAsync(CancellationToken.None).AsTask();
        await Task.Delay(150);
        Assert.That(second.IsCompleted, Is.False);
        await pipe.Writer.WriteAsync("[]"u8.ToArray());
        Assert.That(await second, Is.Not.Null);
    }

    [Test]
    public async Task A_byte_now_and_then_keeps_no_value_alive()
    {
        Pipe pipe = new();
        JsonBody body = new(
            pipe.Reader,
            new RequestBudget(1000, 400, new MemoryBudget(long.MaxValue)),
            TimeSpan.FromMilliseconds(200)
        );
        Task<ReadOnlyMemory<byte>?> reading = body.ReadAsync(CancellationToken.None).AsTask();
        for (int i = 0; i < 900 && !reading.IsCompleted; i++)
        {
            await pipe.Writer.WriteAsync(i == 0 ? "\""u8.ToArray() : "x"u8.ToArray());
            await Task.Delay(5);
        }

        Assert.That(reading.IsCompleted, "given up while bytes came");
        Assert.That(
            (await Assert.ThrowsAsync<JsonBodyException>(async () => await reading))!.Code,
            Is.EqualTo(StatusCode.DeadlineExceeded)
        );
    }

    [Test]
    public async Task The_values_in_a_value_are_counted_before_anything_is_made_of_them()
    {
        Assert.That(
            await ReadAllAsync("[" + string.Join(',', Enumerable.Repeat("1", 399)) + "]", 100),
            Has.Count.EqualTo(1)
        );
        JsonBodyException exception = (
            await Assert.ThrowsAsync<JsonBodyException>(async () =>
                await ReadAllAsync("[" + string.Join(',', Enumerable.Repeat("1", 400)) + "]", 100)
            )
        )!;
        Assert.That(
            (exception.Code, exception.Message),
            Is.EqualTo(
                (StatusCode.ResourceExhausted, "grpc: received message larger than max (401 vs. 400 JSON values)")
            )
        );
    }

    [Test]
    public async Task All_large_values_at_a_time_have_a_bound_and_small_ones_always_pass()
    {
        RequestBudget budget = new(1 << 20, 1, new MemoryBudget(4 * ((1 << 20) + RequestBudget.FreeBytes)));
        byte[] large = Encoding.UTF8.GetBytes("\"" + new string('x', (1 << 20) - 2) + "\"");
        List<JsonBody> held = new();
        for (int i = 0; i < 4; i++)
        {
            held.Add(BodyOf(budget, large));
            Assert.That(await held[i].ReadAsync(CancellationToken.None), Is.Not.Null);
        }

        JsonBody late = BodyOf(budget, large);
        JsonBodyException exception = (
            await Assert.ThrowsAsync<JsonBodyException>(async () => await late.ReadAsync(CancellationToken.None))
        )!;
        Assert.That(exception.Code, Is.EqualTo(StatusCode.ResourceExhausted));
        Assert.That(JsonGateway.TextOf(exception), Is.EqualTo("etcdserver: too many requests"));
        Assert.That(
            await BodyOf(budget, "{}"u8.ToArray()).ReadAsync(CancellationToken.None),
            Is.Not.Null,
            "a small one"
        );
        foreach (JsonBody body in held.Append(late))
        {
            body.Release();
        }

        Assert.That(
            await BodyOf(budget, large).ReadAsync(CancellationToken.None),
            Is.Not.Null,
            "when there is room again"
        );
    }

    [Test]
    public async Task A_body_of_a_known_length_waits_for_memory_within_its_timeout()
    {
        byte[] large = Encoding.UTF8.GetBytes("\"" + new string('x', 1_000_000) + "\"");
        MemoryBudget memory = new(3 << 19);
        JsonBody Body(TimeSpan timeout) =>
            new(PipeReader.Create(new MemoryStream(large)), new(1 << 20, 1, memory), timeout, large.Length);
        JsonBody first = Body(Wait.Timeout);
        await first.ReadAsync(CancellationToken.None);

        JsonBody second = Body(Wait.Timeout);
        Task<ReadOnlyMemory<byte>?> waiting = second.ReadAsync(CancellationToken.None).AsTask();
        await Assert.ThatAsync(
            async () => await Body(TimeSpan.FromMilliseconds(20)).ReadAsync(CancellationToken.None),
            Throws.TypeOf<JsonBodyException>().With.Property(nameof(JsonBodyException.IsBusy)).True
        );
        Assert.That(waiting.IsCompleted, Is.False);

        first.Release();
        Assert.That((await waiting)!.Value.Length, Is.EqualTo(large.Length));
        second.Release();
        Assert.That(memory.Taken, Is.Zero);
    }

    private static JsonBody BodyOf(RequestBudget budget, byte[] bytes) =>
        new(PipeReader.Create(new MemoryStream(bytes)), budget, Timeout);

    private static async Task<List<string>> ReadAllAsync(string text, int piece)
    {
        Pipe pipe = new(new PipeOptions(pauseWriterThreshold: 0));
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        Task writing = Task.Run(async () =>
        {
            for (int i = 0; i < bytes.Length; i += piece)
            {
                await pipe.Writer.WriteAsync(bytes.AsMemory(i, Math.Min(piece, bytes.Length - i)));
            }

            await pipe.Writer.CompleteAsync();
        });
        JsonBody body = new(pipe.Reader, new RequestBudget(1000, 400, new MemoryBudget(long.MaxValue)), Timeout);
        List<string> values = new();
        try
        {
            while (await body.ReadAsync(CancellationToken.None) is { } value)
            {
                values.Add(Encoding.UTF8.GetString(value.Span));
            }
        }
        finally
        {
            await pipe.Reader.CompleteAsync();
            await writing;
        }

        return values;
    }
}
