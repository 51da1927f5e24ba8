using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Diagnostics.Metrics;
using System.Globalization;
using Loom.AspNetCore.Counting;
using Loom.Raft.Diagnostics;

namespace Loom.AspNetCore.Metrics;

/// <summary>
/// Collects the measurements of one member's <c>Loom.*</c> meters for /metrics. It accumulates histograms and counters,
/// and reads gauges when the metrics are written.
/// </summary>
/// <remarks>Only this class would change for another exporter. The meters are .NET's own, and OpenTelemetry's SDK can
/// listen to them at the same time.</remarks>
internal sealed class MeterReadings : IDisposable
{
    /// <summary>The max number of series of one instrument. The attempts of jobs have the most, about 600.</summary>
    private const int MaxSeries = 1024;

    private readonly ConcurrentDictionary<Instrument, ConcurrentDictionary<string, double>> values = new();
    private readonly ConcurrentDictionary<Instrument, HistogramCounts> histograms = new();
    private readonly ConcurrentDictionary<Instrument, ConcurrentDictionary<string, HistogramCounts>> tagged = new();
    private MeterListener listener;
    private string directory;

    /// <summary>Starts to listen to the meters of one member.</summary>
    /// <param name="directory">The member's data directory. It identifies the member, whose name another store in this
    /// process may have too.</param>
    public MeterReadings(string directory) => ListenTo(directory);

    /// <summary>Drops all readings, and listens to the meters of this directory from now on.</summary>
    [MemberNotNull(nameof(listener), nameof(directory))]
    public void ListenTo(string path)
    {
        listener?.Dispose();
        directory = Path.GetFullPath(path);
        listener = new MeterListener { InstrumentPublished = Published };
        listener.MeasurementsCompleted = (instrument, state) =>
        {
            values.TryRemove(instrument, out _);
            histograms.TryRemove(instrument, out _);
            tagged.TryRemove(instrument, out _);
        };
        listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Measured(instrument, value, tags));
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Measured(instrument, value, tags));
        listener.SetMeasurementEventCallback<int>((instrument, value, tags, _) => Measured(instrument, value, tags));
        listener.Start();
    }

    /// <summary>Returns the histogram of the instrument with this name, or null if there is none.</summary>
    public HistogramCounts? Histogram(string instrument) =>
        histograms.FirstOrDefault(pair => pair.Key.Name == instrument).Value;

    /// <summary>Returns the sum of an instrument's values over all its tags.</summary>
    public double Total(string instrument) =>
        values.Where(pair => pair.Key.Name == instrument).Sum(pair => pair.Value.Values.Sum());

    /// <summary>
    /// Writes all instruments under names in Prometheus' style: dots become underscores, the unit is appended, and
    /// counters end with "_total".
    /// </summary>
    public void Write(PrometheusText text)
    {
        // Gauges are cleared first, so that a series whose tags are gone (an alarm, a peer) does not stay. Below, each
        // dictionary is copied before it is sorted, because LINQ fails on one that grows meanwhile.
        foreach ((Instrument instrument, ConcurrentDictionary<string, double> series) in values)
        {
            if (instrument.IsObservable)
            {
                series.Clear();
            }
        }

        listener.RecordObservableInstruments();
        foreach (
            (Instrument instrument, ConcurrentDictionary<string, double> series) in values
                .ToArray()
                .OrderBy(pair => pair.Key.Name, StringComparer.Ordinal)
        )
        {
            bool isCounter = instrument is Counter<long> or ObservableCounter<long>;
            string name = Name(instrument) + (isCounter ? "_total" : "");
            text.Begin(name, isCounter ? "counter" : "gauge", instrument.Description ?? "");
            foreach (
                (string labels, double value) in series.ToArray().OrderBy(pair => pair.Key, StringComparer.Ordinal)
            )
            {
                text.Sample(name, value, Labels(labels));
            }
        }

        foreach (
            (Instrument instrument, HistogramCounts counts) in histograms
                .ToArray()
                .OrderBy(pair => pair.Key.Name, StringComparer.Ordinal)
        )
        {
            text.Begin(Name(instrument), "histogram", instrument.Description ?? "");
            if (!tagged.TryGetValue(instrument, out ConcurrentDictionary<string, HistogramCounts>? series))
            {
                text.Histogram(Name(instrument), counts);
                continue;
            }

            foreach (
                (string labels, HistogramCounts own) in series
                    .ToArray()
                    .OrderBy(pair => pair.Key, StringComparer.Ordinal)
            )
            {
                text.Histogram(Name(instrument), own, Labels(labels));
            }
        }
    }

    public void Dispose() => listener.Dispose();

    private static string Name(Instrument instrument) =>
        instrument.Name.Replace('.', '_')
        + instrument.Unit switch
        {
            "s" => "_seconds",
            "By" => "_bytes",
            _ => "",
        };

    private static (string, string)[] Labels(string labels) =>
        [
            .. labels
                .Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(label =>
                    (
                        label[..label.IndexOf('=', StringComparison.Ordinal)],
                        label[(label.IndexOf('=', StringComparison.Ordinal) + 1)..]
                    )
                ),
        ];

    private static string Labels(ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        string labels = "";
        foreach ((string name, object? value) in tags)
        {
            labels += $"{name}={Convert.ToString(value, CultureInfo.InvariantCulture)}\n";
        }

        return labels;
    }

    private void Published(Instrument instrument, MeterListener listening)
    {
        if (
            !instrument.Meter.Name.StartsWith("Loom.", StringComparison.Ordinal)
            || instrument.Meter.Tags?.Any(tag => tag.Key == MemberMeter.DirectoryTag && (string?)tag.Value == directory)
                != true
        )
        {
            return;
        }

        if (instrument is Histogram<double> histogram)
        {
            histograms[instrument] = new HistogramCounts(histogram.Advice?.HistogramBucketBoundaries ?? []);
        }
        else
        {
            values[instrument] = new ConcurrentDictionary<string, double>(StringComparer.Ordinal);
        }

        listening.EnableMeasurementEvents(instrument);
    }

    /// <summary>
    /// Returns the series of a histogram for these labels, and creates it if needed. Returns null if the histogram has
    /// too many series.
    /// </summary>
    private HistogramCounts? SeriesOf(Instrument instrument, string labels, IReadOnlyList<double> bounds)
    {
        ConcurrentDictionary<string, HistogramCounts> series = tagged.GetOrAdd(instrument, _ =>
            new(StringComparer.Ordinal)
        );
        return series.TryGetValue(labels, out HistogramCounts? counts) ? counts
            : series.Count < MaxSeries ? series.GetOrAdd(labels, new HistogramCounts(bounds))
            : null;
    }

    private void Measured(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        if (histograms.TryGetValue(instrument, out HistogramCounts? histogram))
        {
            (tags.IsEmpty ? histogram : SeriesOf(instrument, Labels(tags), histogram.Bounds))?.Record(value);
        }
        else if (
            values.TryGetValue(instrument, out ConcurrentDictionary<string, double>? series)
            && Labels(tags) is var labels
            && (series.ContainsKey(labels) || series.Count < MaxSeries)
        )
        {
            _ = instrument.IsObservable
                ? series[labels] = value
                : series.AddOrUpdate(labels, value, (_, sum) => sum + value);
        }
    }
}
