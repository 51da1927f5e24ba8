using System.Globalization;

namespace Loom.Store.Backups;

/// <summary>Says where a restore is. The restore writes it, and any thread may read it.</summary>
/// <param name="share">Gets the share of the whole work that is done, from 0 to 1.</param>
internal sealed class RestoreProgress(IProgress<double>? share = null)
{
    private volatile Step step = new("looking at the backups", 0, 0, 0);
    private long doneBytes;

    /// <summary>The present step, such as "replaying the log: 12.0 of 31.5 MiB".</summary>
    public string Text
    {
        get
        {
            Step now = step;
            double done = Math.Min(Volatile.Read(ref doneBytes), now.Bytes);
            return now.Bytes == 0
                ? now.Name
                : string.Create(
                    CultureInfo.InvariantCulture,
                    $"{now.Name}: {done / (1 << 20):0.0} of {(double)now.Bytes / (1 << 20):0.0} MiB"
                );
        }
    }

    /// <summary>Starts the next step.</summary>
    /// <param name="name">Completes the sentence "The restore is …".</param>
    /// <param name="bytes">How much the step reads, or 0 if that is not known.</param>
    /// <param name="until">The share of the whole work that is done at the end of this step.</param>
    public void Begin(string name, long bytes, double until)
    {
        Volatile.Write(ref doneBytes, 0);
        step = new Step(name, bytes, step.Until, until);
        share?.Report(step.From);
    }

    /// <summary>Notes how many bytes the present step has read in all.</summary>
    public void Advance(long bytes)
    {
        Step now = step;
        Volatile.Write(ref doneBytes, bytes);
        share?.Report(now.From + ((now.Until - now.From) * Math.Min(1, (double)bytes / Math.Max(1, now.Bytes))));
    }

    public void Complete() => share?.Report(1);

    private sealed record Step(string Name, long Bytes, double From, double Until);
}
