using System.Text;

namespace Loom.Store.Jobs;

/// <summary>
/// The keys of one queue, all under <c>loom/jobs/QUEUE/</c> (docs/embed/jobs.md). Workers watch only <c>live/</c>, so
/// payloads, progress and ended jobs cost them nothing.
/// </summary>
internal sealed class JobKeys
{
    public const string Root = "loom/jobs/";
    private const int LongestId = 512;
    private const int LongestName = 200;

    // Two texts that are not valid UTF-16 must not become one key.
    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    public JobKeys(string queue)
    {
        CheckName(queue, nameof(queue));
        Queue = queue;
        Live = new Family($"{Root}{queue}/live/");
        Open = new Family($"{Root}{queue}/live/job/");
        Claim = new Family($"{Root}{queue}/live/claim/");
        Schedule = new Family($"{Root}{queue}/live/schedule/");
        Payload = new Family($"{Root}{queue}/payload/");
        Progress = new Family($"{Root}{queue}/progress/");
        Ended = new Family($"{Root}{queue}/ended/");
    }

    public string Queue { get; }

    public Family Live { get; }

    /// <summary>The record of a job that waits or runs. A job has this key or the ended one, never both.</summary>
    public Family Open { get; }

    /// <summary>Exists under its worker's lease while a job runs. Its create revision is the fence.</summary>
    public Family Claim { get; }

    public Family Schedule { get; }

    public Family Payload { get; }

    public Family Progress { get; }

    public Family Ended { get; }

    public static void CheckId(string id, string parameter)
    {
        ArgumentNullException.ThrowIfNull(id, parameter);
        if (id.Length is 0 or > LongestId || id.Any(char.IsControl))
        {
            throw new ArgumentException(
                $"A job's id must have 1 to {LongestId} characters, and no control character. Nothing was written.",
                parameter
            );
        }
    }

    public static void CheckName(string name, string parameter)
    {
        ArgumentNullException.ThrowIfNull(name, parameter);
        if (!IsName(name))
        {
            throw new ArgumentException(
                $"The name of a {parameter} must have 1 to {LongestName} characters, no '/' and no control character.",
                parameter
            );
        }
    }

    public static bool IsName(string name) =>
        name.Length is > 0 and <= LongestName && !name.Any(c => c == '/' || char.IsControl(c));

    /// <summary>The keys with one prefix, each ending in an id.</summary>
    internal sealed class Family(string text)
    {
        private readonly byte[] prefix = Strict.GetBytes(text);

        public KeyRange All => KeyRange.Prefix(prefix);

        public byte[] this[string id]
        {
            get
            {
                byte[] key = new byte[prefix.Length + Strict.GetByteCount(id)];
                prefix.CopyTo(key, 0);
                Strict.GetBytes(id, key.AsSpan(prefix.Length));
                return key;
            }
        }

        /// <summary>Null: the key is not of this family, or no id leads to it.</summary>
        public string? IdOf(ReadOnlyMemory<byte> key) =>
            key.Span.StartsWith(prefix) && System.Text.Unicode.Utf8.IsValid(key.Span[prefix.Length..])
                ? Strict.GetString(key.Span[prefix.Length..])
                : null;

        public string Text(string id) => text + id;

        public DeleteOperation Delete(string id) => new(KeyRange.Single(this[id]));

        public RangeOperation Get(string id) => new(new RangeQuery(KeyRange.Single(this[id])));
    }
}
