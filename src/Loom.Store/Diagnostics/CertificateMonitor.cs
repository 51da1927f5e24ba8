using System.Diagnostics.Metrics;
using System.Globalization;
using System.Security.Cryptography;
using Loom.Platform.Tls;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Diagnostics;

/// <summary>
/// Warns before the certificates of one port expire: with a gauge, in the status, and in the log once a day. Open
/// connections keep working after a certificate has expired, so nothing else would reveal the expiry before a restart.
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

    /// <summary>Checks the certificates now, and then every five seconds.</summary>
    /// <param name="port">"peer" or "client", which becomes part of the names of the gauges.</param>
    /// <param name="inUse">Returns the port's certificates. It may read files, so it is never called for a scrape of
    /// the metrics or for a status.</param>
    /// <param name="meter">The meter for the gauges, with the member's tags.</param>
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
        this.inUse = inUse;
        this.meter = meter;
        this.log = log;
        this.time = time;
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

    /// <summary>A warning for each certificate that has expired, or will expire soon.</summary>
    public IReadOnlyList<string> Warnings => warnings;

    /// <summary>The warning for a certificate that has expired, or null if none has.</summary>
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

    /// <summary>
    /// Returns one measurement for each use of a certificate. Of several intermediates, it takes the one that expires
    /// first.
    /// </summary>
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
        // Skip this tick if the last one still runs, so that a hanging file system blocks only one thread.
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
