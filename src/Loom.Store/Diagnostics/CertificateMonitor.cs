using System.Diagnostics.Metrics;
using System.Globalization;
using System.Security.Cryptography;
using Loom.Platform.Tls;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Diagnostics;

/// <summary>
/// Tells of one port's certificates before they expire: as a gauge, as warnings for the status, and in the log once a
/// day. Open connections outlive a certificate, so nothing else shows its end before a restart.
/// </summary>
internal sealed class CertificateMonitor : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LogInterval = TimeSpan.FromDays(1);

    private readonly Func<IReadOnlyList<CertificateReport>> inUse;
    private readonly ILogger log;
    private readonly TimeProvider time;
    private readonly Meter meter;
    private readonly ITimer timer;
    private readonly Lock gate = new();
    private volatile IReadOnlyList<CertificateReport> certificates = [];
    private volatile string[] warnings = [];
    private DateTimeOffset logged;

    /// <param name="port">"peer" or "client". It names the gauge.</param>
    /// <param name="inUse">The port's certificates. It may read files, so a scrape or a status never calls it.</param>
    /// <param name="meter">With the member's tags.</param>
    /// <param name="log">Gets the warnings.</param>
    /// <param name="time">The clock.</param>
    public CertificateMonitor(
        string port,
        Func<IReadOnlyList<CertificateReport>> inUse,
        Meter meter,
        ILogger log,
        TimeProvider time
    )
    {
        (this.inUse, this.meter, this.log, this.time) = (inUse, meter, log, time);
        _ = meter.CreateObservableGauge(
            $"loom.{port}_certificate.expiry_timestamp",
            () => Measure(certificate => certificate.NotAfter),
            "s",
            $"Unix time at which a certificate that the {port} port shows or trusts expires."
        );
        _ = meter.CreateObservableGauge(
            $"loom.{port}_certificate.start_timestamp",
            () => Measure(certificate => certificate.NotBefore),
            "s",
            "Unix time from which that certificate is valid."
        );
        Tick();
        timer = time.CreateTimer(_ => Tick(), null, Interval, Interval);
    }

    /// <summary>One for each certificate that has expired, or expires soon.</summary>
    public IReadOnlyList<string> Warnings => warnings;

    /// <summary>The warning of a certificate that has expired. Null: none has.</summary>
    public string? Expired =>
        time.GetUtcNow() is var now && certificates.FirstOrDefault(one => one.NotAfter < now) is { } ended
            ? Warning(ended, now)
            : null;

    public void Dispose()
    {
        timer.Dispose();
        meter.Dispose();
    }

    private static string Warning(CertificateReport certificate, DateTimeOffset now)
    {
        string file = certificate.File.Length > 0 ? $" in {certificate.File}" : "";
        string end = certificate.NotAfter.ToString("u", CultureInfo.InvariantCulture);
        return certificate.NotAfter < now
            ? $"The {certificate.Use}{file} expired at {end}. New connections fail, also after a restart. Replace it."
            : $"The {certificate.Use}{file} expires at {end}. Renew it; no restart is needed.";
    }

    /// <summary>Of several intermediates, the one that ends first.</summary>
    private IEnumerable<Measurement<long>> Measure(Func<CertificateReport, DateTimeOffset> moment) =>
        certificates
            .OrderBy(certificate => certificate.NotAfter)
            .DistinctBy(certificate => certificate.Use)
            .Select(certificate => new Measurement<long>(
                moment(certificate).ToUnixTimeSeconds(),
                new KeyValuePair<string, object?>("use", certificate.Use)
            ));

    private void Tick()
    {
        // A file system that hangs keeps one thread, and no more.
        if (!gate.TryEnter())
        {
            return;
        }

        try
        {
            DateTimeOffset now = time.GetUtcNow();
            certificates = inUse();
            string[] found = [.. certificates.Where(one => one.IsDue(now)).Select(one => Warning(one, now))];
            if (!found.SequenceEqual(warnings) || now - logged >= LogInterval)
            {
                logged = now;
                Array.ForEach(found, warning => log.LogWarning(TlsEvents.CertificateExpiring, "{Warning}", warning));
            }

            warnings = found;
        }
        catch (CryptographicException)
        {
            // The application has disposed of its certificate. A timer's exception would end the process.
        }
        finally
        {
            gate.Exit();
        }
    }
}
